package tidelock

import (
	"reflect"
	"strings"
)

// Inside the client, every path is complete. The exported methods add and remove Options.Prefix.

// completePath is a path that already has its client's prefix.
type completePath string

// pathCounts has the number of leading paths of each protocol method and each operation of multi.
var pathCounts = map[string]int{
	"create": 1, "set": 1, "put": 1, "delete": 1, "touch": 1, "delete_tree": 1, "copy": 2, "get": 1, "stat": 1,
	"children": 1, "tree": 1, "check": 1, "absent": 1, "guard": 1, "sequence": 1, "acl": 1, "restore": 1,
	"watch": 1, "mirror.enable": 1, "mirror.disable": 1, "quota.set": 1,
	"history": 1, "history.get": 1, "history.erase": 1,
}

func checkPrefix(prefix string) error {
	if prefix != "" && (prefix == "/" || len(prefix) >= pathBytesMax || checkPath(prefix) != nil) {
		return newError("config", `Options.Prefix must be a path such as "/a/b", without "." or ".." components or a trailing slash`)
	}
	return nil
}

// FullPath returns path with [Options.Prefix], for the arguments of [Client.Call] and [Client.Query].
func (c *Client) FullPath(path string) string {
	switch {
	case c.Prefix == "", !strings.HasPrefix(path, "/"): // appended, a relative path would name a sibling
		return path
	case path == "/":
		return c.Prefix
	}
	return c.Prefix + path
}

func (c *Client) localPath(path string) string {
	if c.Prefix == "" || !isWithin(path, c.Prefix) {
		return path
	}
	return firstNonEmpty(path[len(c.Prefix):], "/")
}

// textOf accepts every type that is sent as a string or as bytes.
func textOf(value any) (text string, ok bool) {
	v := reflect.ValueOf(value)
	if v.Kind() == reflect.String {
		return v.String(), true
	}
	if v.Kind() != reflect.Slice && v.Kind() != reflect.Array || v.Type().Elem().Kind() != reflect.Uint8 {
		return "", false
	}
	bytes := make([]byte, v.Len())
	for i := range bytes {
		bytes[i] = byte(v.Index(i).Uint())
	}
	return string(bytes), true
}

// mapLists converts a copy of each list in a list. It leaves other values for the server to reject.
func mapLists(value any, convert func([]any) []any) any {
	lists := listOf(value)
	if lists == nil {
		return value
	}
	for i, element := range lists {
		if list := listOf(element); len(list) > 0 {
			lists[i] = convert(list)
		}
	}
	return lists
}

func listOf(value any) (list []any) {
	v := reflect.ValueOf(value)
	if _, isText := textOf(value); !isText && (v.Kind() == reflect.Slice || v.Kind() == reflect.Array) {
		for i := 0; i < v.Len(); i++ {
			list = append(list, v.Index(i).Interface())
		}
	}
	return list
}

func (c *Client) fullValue(path any) any {
	_, complete := path.(completePath)
	if text, isText := textOf(path); isText && !complete {
		return c.FullPath(text)
	}
	return path
}

// fullGuardPath also accepts the full path that a recipe has returned.
func (c *Client) fullGuardPath(path any) any {
	if text, _ := textOf(path); isWithin(text, c.Prefix) {
		return path
	}
	return c.fullValue(path)
}

// checkRecipePaths rejects a call that has forgotten the prefix, and so would use another lock.
func (c *Client) checkRecipePaths(method string, args []any) error {
	if c.Prefix == "" || method != "call" && method != "query" {
		return nil
	}
	named := argumentsOf(at(args, 1))
	for _, value := range append(listOf(named["paths"]), named["path"]) {
		if path, isText := textOf(value); isText && !isWithin(path, c.Prefix) {
			return newError("bad_path", "%.1024q is outside the prefix %s: a recipe takes the full path, which FullPath returns (%.255s)",
				path, c.Prefix, asString(at(args, 0)))
		}
	}
	return nil
}

// options is applyOptions with the prefix in the guards that the application has built itself.
func (c *Client) options(with []Option) Map {
	options := applyOptions(with)
	if c.Prefix != "" && options["guard"] != nil {
		options["guard"] = mapLists(options["guard"], func(guard []any) []any {
			guard[0] = c.fullGuardPath(guard[0])
			return guard
		})
	}
	return options
}

// fullArgs returns the arguments of a protocol method with the prefix in their paths.
func (c *Client) fullArgs(method string, args []any, options Map) []any {
	if c.Prefix == "" || len(args) == 0 {
		return args
	}
	if method != "multi" {
		return c.fullPaths(method, append([]any(nil), args...), options)
	}
	return append([]any{mapLists(args[0], func(operation []any) []any {
		name, _ := textOf(operation[0])
		c.fullPaths(name, operation[1:], nil)
		return operation
	})}, args[1:]...)
}

func (c *Client) fullPaths(name string, args []any, options Map) []any {
	if last := len(args) - 1; last > 0 && options == nil {
		options = argumentsOf(args[last])
		if name == "tree" && options["after"] != nil {
			converted := Map{}
			for option, value := range options {
				converted[option] = value
			}
			converted["after"], args[last] = c.fullValue(options["after"]), converted
		}
	}
	for i := 0; i < pathCounts[name] && i < len(args); i++ {
		if path, _ := textOf(args[i]); path == "/" && options["sequential"] == true {
			args[i] = c.Prefix + "/" // the number is the whole name
		} else if name == "guard" {
			args[i] = c.fullGuardPath(args[i])
		} else {
			args[i] = c.fullValue(args[i])
		}
	}
	return args
}

// localResult removes the prefix from the paths in the result of a protocol method.
func (c *Client) localResult(method string, result Map) Map {
	if c.Prefix == "" {
		return result
	}
	var entries []any
	switch method {
	case "create":
		entries = []any{result}
	case "multi":
		entries = asList(result["results"])
	case "tree":
		entries = asList(result["nodes"])
	case "history":
		entries = asList(result["changes"])
	}
	for _, entry := range entries {
		if fields := asMap(entry); fields["path"] != nil {
			fields["path"] = c.localPath(asString(fields["path"]))
		}
	}
	return result
}
