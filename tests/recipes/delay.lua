-- delay.lua -- a recipe with grants of its own, for delay_test.lua.

return {
  take = function(tx, args) return tx:grant(args.path, nil, args).path end,
  give = function(tx, args) return (select(2, tx:release(args.path))) end,
  count = function(tx, args) return { tx:count_holders(args.path) } end,
}
