---@meta
-- The environment of a Tidelock recipe, for the Lua language server. `tidelock recipe new` replaces this file.
-- luacheck: no unused, globals array binary explore json map msgpack null test

--- Annotate a recipe's table with `---@type tidelock.Recipe`, and each `tx` with `---@param tx tidelock.Tx`.
---@class tidelock.Recipe
---@field about? table<string, tidelock.Declaration|string|integer> The declarations of the functions.
---@field on? tidelock.Trigger[] Triggers, timers and migrations.
---@field [string] any

---@alias tidelock.Required "path"|"name"|"string"|"bytes"|"integer"|"natural"|"number"|"boolean"|"table"|"any"|"nil"
---@alias tidelock.OptionalText "path?"|"name?"|"string?"|"bytes?"
---@alias tidelock.Optional tidelock.OptionalText|"integer?"|"natural?"|"number?"|"boolean?"|"table?"|"any?"

--- A kind, `{ KIND, doc =, min =, max =, unit =, one_of =, of =, fields =, check = }`, or the fields of a record.
---@alias tidelock.Type tidelock.Required|tidelock.Optional|table

---@class tidelock.Declaration
---@field doc? string
---@field role? string A label for the intended callers. It grants nothing.
---@field waits? boolean Whether the function can wait.
---@field args? table<string, tidelock.Type>
---@field result? tidelock.Type
---@field errors? table<string, string|{ doc: string?, fields: table<string, tidelock.Type>? }>

---@class tidelock.Trigger
---@field path? string A pattern, such as "/ports/*".
---@field validate? string The function that can reject a write to the path.
---@field react? string The function that runs after a write to the path.
---@field every? integer The period of a timer in milliseconds.
---@field at? integer The timer's offset within its period.
---@field run? string The timer's function.
---@field version? integer A data version, 2 or higher.
---@field migrate? string The function that migrates the data to that version.

--- What a trigger, a timer or a migration receives instead of arguments.
---@class tidelock.Event
---@field kind "create"|"set"|"delete"|"time"|"later"|"migrate"
---@field path string
---@field data? string
---@field before? string
---@field cause? "closed"|"expired"|"ttl"|"emptied" Set if the server deleted the node.
---@field due integer
---@field missed integer
---@field version integer
---@field at any The value that the previous step returned.

---@class tidelock.Stat
---@field czxid integer The transaction that created the node. It is the fencing token of a grant.
---@field mzxid integer
---@field pzxid integer
---@field ctime integer
---@field mtime integer
---@field version integer
---@field cversion integer
---@field aversion integer
---@field ephemeralOwner integer The session that owns the node, or 0.
---@field dataLength integer
---@field numChildren integer
---@field ttl integer
---@field container boolean

---@class tidelock.CreateOptions
---@field ephemeral? boolean Delete the node when the caller's session ends.
---@field sequential? boolean Append the parent's next sequence number to the name.
---@field parents? boolean Create missing parents.
---@field container? boolean Delete the node together with its last child.
---@field ttl? integer Delete the node if it has no children and is unchanged for this many milliseconds.
---@field linger? integer Reserve the path for this many milliseconds after the session expires.
---@field lease? integer Delete the ephemeral node this many milliseconds after it was created or touched.
---@field transient? boolean Delete the created directories when they are unused.
---@field attached? boolean Delete the node together with its transient parent.

--- The value that a function must return in order to wait.
---@class tidelock.Wait

--- The transaction in which a function runs.
---@class tidelock.Tx
---@field id string Identifies the call. It is the same in every run of a waiting call.
---@field session integer The caller's session, or 0.
---@field skipped_ids? integer How many IDs a new sequence must skip after lost writes. Nil if that is unknown.
---@field user? string The user whose request caused the run.
---@field caller? string The same as `user`, unless another team's recipe is behind the run: then its owner.
---@field zxid integer The number of this transaction.
local tx = {}

--- Milliseconds since the Unix epoch.
---@return integer
function tx:now() end

--- The milliseconds for which the cluster has had a leader. Use it to measure durations.
---@return integer
function tx:clock() end

---@param path string
---@return boolean
function tx:exists(path) end

--- The node's data, or nil if the node does not exist or has null data.
---@param path string
---@return string?
function tx:get(path) end

---@param path string
---@return tidelock.Stat?
function tx:stat(path) end

--- The number of children.
---@param path string
---@return integer
function tx:count(path) end

--- Up to 10,000 child names in byte order.
---@param path string
---@param after? string
---@param limit? integer
---@return string[]
function tx:children(path, after, limit) end

--- Iterates over the names and data of any number of children.
---@param path string
---@param after? string
---@return fun(): string, string?
function tx:each(path, after) end

--- One page of children. Pass `more` as `after` to get the next page.
---@param path string
---@param after? string
---@param limit? integer
---@return { nodes: { name: string, data: string?, stat: tidelock.Stat }[], more: string? }
function tx:page(path, after, limit) end

--- The path of the first child.
---@param path string
---@return string?
function tx:first(path) end

--- The path of the last child.
---@param path string
---@return string?
function tx:last(path) end

--- The path of the next sibling.
---@param path string
---@return string?
function tx:next(path) end

--- The path of the previous sibling.
---@param path string
---@return string?
function tx:previous(path) end

--- The path of the first child whose name starts with `prefix`.
---@param path string
---@param prefix string
---@return string?
function tx:find(path, prefix) end

--- The lowest number from 0 that is not the name of a child, in ten digits.
---@param path string
---@return integer
function tx:free_number(path) end

--- The path of the first ephemeral node under `path` that belongs to the caller's session.
---@param path? string
---@param after? string
---@return string?
function tx:owned(path, after) end

--- The path of the ephemeral node whose czxid is `token`: `path`, or a child of `path` or of `path/name`.
---@param path string
---@param token integer
---@param name? string
---@return string?
function tx:granted(path, token, name) end

--- The milliseconds until the lease of an ephemeral node runs out.
---@param path string
---@return integer?
function tx:lease(path) end

--- The remaining lock delay in milliseconds, and the path of the node that records it.
---@param path string
---@return integer? ms
---@return string? record
---@return integer? weight
function tx:delay(path) end

--- The numbers of children with and without data, and the sum of their data. A non-integer counts as 1.
---@param path string
---@return integer held
---@return integer lost
---@return integer weight
function tx:count_holders(path) end

---@class tidelock.Grant
---@field path string
---@field token integer
---@field paths? string[]
---@field remaining? integer

--- Creates a holder's ephemeral node with a lock delay (default 5000 ms) and an optional time limit.
---@param path string
---@param data? string
---@param options? { delay: integer?, max_hold: integer?, min_hold: integer? }
---@return tidelock.Grant
function tx:grant(path, data, options) end

--- Deletes the nodes of a grant. Returns whether they were held, and the delay that was chosen.
---@param grant tidelock.Grant|string
---@return boolean released
---@return integer? delay
function tx:release(grant) end

--- Ends a grant of this recipe against its holder's will, and starts its lock delay.
---@param grant tidelock.Grant|string
---@param options? { grace: integer? } ask the holder to stop, and give it this many milliseconds
---@return boolean
function tx:revoke(grant, options) end

--- The milliseconds that a holder can rely on its time limit.
---@param path string
---@return integer?
function tx:remaining(path) end

--- True if no call is ahead in the queue at `path` and the nodes are free. Otherwise return the second result.
---@param path string
---@param ... string|{ data: string?, try: boolean?, any_of: (string|string[])?, also_wake: string[]? }
---@return any is_mine true, or by a declared rule the holder's path
---@return any wait
---@return string? name the one of `any_of`
function tx:take_turn(path, ...) end

--- Reserves the path for this kind of recipe (default: the recipe's name) while it is in use.
---@param path string
---@param kind? string
function tx:claim(path, kind) end

--- Lets the rest of the run finish work beyond a quota. With "data", no nodes may be added.
---@param kind? "data"
function tx:overdraft(kind) end

--- Creates a node and returns its path.
---@param path string
---@param data? string
---@param options? tidelock.CreateOptions
---@return string
function tx:create(path, data, options) end

--- Replaces the node's data.
---@param path string
---@param data string?
---@param options? { version: integer?, transient: boolean?, shared: boolean? }
function tx:set(path, data, options) end

--- Restarts the node's TTL or lease.
---@param path string
function tx:touch(path) end

--- Deletes a node that has no children.
---@param path string
---@param options? { version: integer?, no_delay: boolean? }
function tx:delete(path, options) end

--- Deletes the node and its descendants, and returns their number.
---@param path string
---@return integer
function tx:delete_tree(path) end

--- Return this value to run again when one of the nodes or its list of children changes. Without
--- paths, the call waits for any node that it has read.
---@param ... string|{ within: integer?, deleted: string?, number: string?, at_least: integer?, below: integer? }
---@return tidelock.Wait
---@nodiscard
function tx:wait(...) end

--- Return this value to run again when all the nodes have been deleted. Nil is ignored.
---@param ... string|{ within: integer? }|nil
---@return tidelock.Wait
---@nodiscard
function tx:wait_gone(...) end

--- Adds this call to the queue under `path`, unless it is queued, and returns its entry.
---@param path string
---@param data? string
---@return string
function tx:enter(path, data) end

--- This call's entry in the queue, and the entry that is ahead of it.
---@param path string
---@return string? mine
---@return string? ahead
function tx:place(path) end

--- Removes this call's entry from the queue.
---@param path string
function tx:leave(path) end

--- The number of entries in the queue.
---@param path string
---@return integer
function tx:waiting(path) end

--- The names of the queue's entries, in order.
---@param path string
---@param after? string
---@param limit? integer
---@return string[]
function tx:waiters(path, after, limit) end

--- Sets a durable one-shot timer that calls a function of this recipe.
---@param ms integer
---@param name string
---@param args? any
function tx:later(ms, name, args) end

--- The fuel that this run has left.
---@return integer
function tx:fuel() end

--- Fails the call unless `args` has exactly these fields and types.
---@param args any
---@param types table<string, string>
function tx:check(args, types) end

--- Aborts the call with the error `refused`.
---@param code string Lower-case letters, digits and _.
---@param message string
---@param details? any
---@overload fun(self: tidelock.Tx, message: string, details?: table)
function tx:fail(code, message, details) end

--- Runs the validating triggers as if `data` were written to `path`.
---@param path string
---@param data string?
function tx:validate(path, data) end

--- Fails with the code `wrong_kind` if a kind of recipe other than `recipe` uses the path.
---@param path string
---@param recipe string
---@param token? integer
---@return true|string|nil # True if the path has no children. With a token, the data of that grant.
---@return true|nil is_free Without a token: the path has at most an empty queue of waiting calls.
function tx:check_kind(path, recipe, token) end

--- Fails with the code `wrong_kind` unless the recipe can use `path` and the named children.
---@param path string
---@param ... string
function tx:reserve(path, ...) end

--- Fails with `not_all_ready` if the cluster's format level is below `level`.
---@param level integer
---@param feature string
function tx:require_level(level, feature) end

--- Calls another recipe's function in the same transaction.
---@param name string RECIPE.FUNCTION
---@param args? any
---@return any
function tx:call(name, args) end

--- Writes a line to the recipe log.
---@param ... any
function tx:log(...) end

---@class tidelock.Json
json = {}

--- Encodes a value on one line, with sorted keys.
---@param value any
---@return string
function json.encode(value) end

---@param text string
---@return any
function json.decode(text) end

---@class tidelock.MessagePack
msgpack = {}

---@param value any
---@return string
function msgpack.encode(value) end

---@param data string
---@return any
function msgpack.decode(data) end

--- Represents nil inside a table.
---@type lightuserdata
null = nil

--- Marks a table as an array, even if it is empty.
---@generic T: table
---@param list T
---@return T
function array(list) end

--- Marks a table as a map, whatever its keys are.
---@generic T: table
---@param members T
---@return T
function map(members) end

--- Marks a string as binary data, even if it is valid UTF-8.
---@param data string
---@return table
function binary(data) end
