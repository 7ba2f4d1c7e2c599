-- registry_health_test.lua tests a built-in recipe and needs no functions of its own.
return { nothing = function() end }
