--- Runs a generated program of `tx` calls: see pack_program() in recipes.c.
-- @module probe
local probe <const> = {}

local function execute(tx, instruction)
  local name <const> = instruction[1]
  if name ~= "each" then return tx[name](tx, table.unpack(instruction, 2)) end
  local names <const> = {}
  for child in tx:each(table.unpack(instruction, 2)) do names[#names + 1] = child end
  return names
end

function probe.run(tx, program)
  local result
  for _ = 1, program.times do
    for _, instruction in ipairs(program.instructions) do
      if program.catch then
        result = select(2, pcall(execute, tx, instruction))
      else
        result = execute(tx, instruction)
      end
      if instruction[1]:find("^wait") and type(result) == "userdata" then return result end
    end
  end
  return result
end

-- A withdrawn call runs its program once more, as clean-up.
probe.cancel = probe.run

return probe
