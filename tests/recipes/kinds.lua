-- kinds_test.lua tests the built-in recipes and needs no functions of its own.
return { nothing = function() end }
