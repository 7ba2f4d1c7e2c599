---@meta
-- The environment of a recipe's tests, for the Lua language server. `tidelock recipe new` replaces this file.
-- luacheck: no unused, globals array binary explore json map msgpack null test

---@class tidelock.Failure
---@field name string The error's name, such as "refused".
---@field message string
---@field details any

--- A call that has been sent.
---@class tidelock.Call
local call = {}

---@return boolean
function call:waits() end

--- The result. The test fails if the call waits or has failed.
---@return any
function call:value() end

---@return tidelock.Failure?
function call:error() end

function call:cancel() end

---@class tidelock.TestClient
---@field id integer The session's ID, or 0.
local client = {}

--- Sends a call, which may wait.
---@param name string RECIPE.FUNCTION
---@param args? any
---@param timeout_ms? integer
---@return tidelock.Call
function client:start(name, args, timeout_ms) end

--- Calls a function and returns its result. The test fails if the call waits or fails.
---@param name string RECIPE.FUNCTION
---@param args? any
---@return any
function client:call(name, args) end

--- Runs a function as a read-only query.
---@param name string RECIPE.FUNCTION
---@param args? any
---@return { value: any, error: tidelock.Failure? }
function client:query(name, args) end

---@param path string
---@param data? string
---@param options? tidelock.CreateOptions
---@return string
function client:create(path, data, options) end

---@param path string
---@param data string?
function client:set(path, data) end

---@param path string
function client:delete(path) end

--- Stores a recipe. Without `source`, stores its current source or that of its file.
---@param name string
---@param source? string
function client:put(name, source) end

---@class tidelock.Session: tidelock.TestClient
local session = {}

function session:close() end

--- Stops renewing the session, which expires when the test advances the time past its timeout.
function session:vanish() end

--- The in-memory cluster of one test. It is also a client without a session.
---@class tidelock.Test: tidelock.TestClient
---@field model table In an exploration, a table for the state that its steps and checks share.
---@field upgraded boolean In an exploration with --from, whether the new version has been stored.
local t = {}

--- Opens a session. A number is its timeout in milliseconds (default 10000).
---@param options? integer|{ timeout: integer?, user: string?, rules: string|string[]|nil }
---@return tidelock.Session
function t:session(options) end

---@param path string
---@return string?
function t:get(path) end

---@param path string
---@return tidelock.Stat?
function t:stat(path) end

---@param path string
---@return boolean
function t:exists(path) end

---@param path string
---@return string[]
function t:children(path) end

--- Lets time pass.
---@param ms integer
function t:advance(ms) end

--- Sets the wall clock forward or back.
---@param ms integer
function t:leap(ms) end

--- Migrates the recipe's data from an older data version.
---@param name string
---@param from integer
function t:migrate(name, from) end

--- Replaces the leader. Waiting calls are sent again.
function t:new_leader() end

---@return integer
function t:now() end

--- How often recipe functions have run in this test.
---@return integer
function t:runs() end

--- The fuel that recipe functions have used in this test.
---@return integer
function t:fuel() end

--- Fails the test unless the values are equal. Tables are compared by their contents.
---@param got any
---@param want any
---@param text? string
function t:equal(got, want, text) end

--- Fails the test if the value is false or nil.
---@param value any
---@param text? string
function t:ok(value, text) end

--- Fails the test unless the call has failed with `text` in its error.
---@param failed tidelock.Call
---@param text string
function t:refused(failed, text) end

--- An integer from 1 to n that depends only on the seed.
---@param n integer
---@return integer
function t:random(n) end

--- One run of an exploration.
---@class tidelock.Replay
local replay = {}

--- Takes a step: `step(CLIENT, NAME, PICK, ...)`, or `step(NAME, PICK, ...)` for the cluster.
---@param ... any
function replay:step(...) end

--- Takes a step in which the client starts this call.
---@param number integer The client.
---@param name string RECIPE.FUNCTION
---@param args? any
function replay:call(number, name, args) end

--- Takes a step that sets or creates a node from outside the recipe, or deletes it if `data` is nil.
---@param path string
---@param data? string
function replay:write(path, data) end

--- The result of the Nth `call`, or an empty table if it has none.
---@param n integer
---@return any
function replay:result(n) end

--- Runs the checks at the end of a sequence.
function replay:finish() end

--- Starts a run of an exploration whose steps the test chooses. `tidelock recipe explore` prints such tests.
---@param name? string Without it, the steps are generated.
---@param options? { from: [string, string][]? } The names and sources of an old version.
---@return tidelock.Replay
function t:replay(name, options) end

--- Defines a test, which gets a cluster of its own.
---@param name string
---@param run fun(t: tidelock.Test)
function test(name, run) end

--- A client of an exploration. Steps can keep their own state in its fields.
---@class tidelock.Explorer: tidelock.Session
---@field [string] any
local explorer = {}

--- Whether the call has returned a value other than nil or false in the client's current session.
---@param sent tidelock.Call?
---@return boolean
function explorer:has(sent) end

--- Whether one of the client's calls is waiting.
---@return boolean
function explorer:waits() end

---@alias tidelock.Check fun(t: tidelock.Test, clients: tidelock.Explorer[])

---@alias tidelock.Step fun(c: tidelock.Explorer, pick: (fun(choices: any[]): any), t: tidelock.Test): false?

---@class tidelock.Exploration
---@field clients? integer The number of clients.
---@field steps? table<string, tidelock.Step> A step returns false if it is not enabled.
---@field setup? tidelock.Check Runs before the first step.
---@field always? tidelock.Check Runs after every step.
---@field eventually? tidelock.Check Must pass once time has passed.
---@field finally? tidelock.Check Runs after all sessions have closed.
---@field faults? ("cancel"|"timeout"|"close"|"expire"|"new_leader"|"time")[]
---@field times? (integer|"long")[] The durations of the `time` fault.
---@field keeps? string[] The paths under which nodes may remain.
---@field completes? string[] The functions whose calls must not wait forever.
---@field ignore? ("lost_wakeup"|"late_wakeup"|"not_idempotent"|"script_error"|"leftover")[]
---@field args? table<string, any[]> The values of arguments in generated steps.
---@field concurrent? boolean Whether a client takes steps while one of its calls waits.
---@field depth? integer The length up to which all sequences are tried.
---@field seeds? integer The number of longer, random sequences.

--- Defines an exploration, which `tidelock recipe explore` runs.
---@param name string
---@param definition tidelock.Exploration
function explore(name, definition) end
