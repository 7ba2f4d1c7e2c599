package tidelock

import (
	"bytes"
	"context"
	"io/fs"
	"strings"
	"time"
)

const (
	recipesDirectory    = "/tidelock/recipes/"
	migrationsDirectory = "/tidelock/migrations/"
	putAttempts         = 3
	migrationPoll       = 50 * time.Millisecond
)

type recipeFile struct {
	name   string
	source []byte
	stored *Node // as of the last comparison
}

// PutRecipes stores the recipes in the root of a directory in one transaction, waits for their data
// migrations, and returns the names of those that have changed. Pass os.DirFS(path), or use fs.Sub
// for an embed.FS. Tests and unchanged recipes are skipped, so a program can call it at every
// start. The files of an older release replace nothing. A failed migration is undone and reported as [ErrRefused].
func (c *Client) PutRecipes(ctx context.Context, directory fs.FS) ([]string, error) {
	recipes, err := readRecipes(directory)
	if err != nil {
		return nil, err
	}
	stored, err := c.storeRecipes(ctx, recipes)
	for attempt := 1; attempt < putAttempts && mayBeRace(err); attempt++ {
		stored, err = c.storeRecipes(ctx, recipes)
	}
	if Code(err) == "replaced" {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.log(Logger.Warn, "recipes_kept", "cause", err.Error())
		return nil, nil
	}
	if err == nil {
		err = c.checkMigrations(ctx, recipes)
	}
	if err != nil {
		return nil, err
	}
	return stored, nil
}

// mayBeRace reports whether another instance of the program may be storing the same files.
func mayBeRace(err error) bool {
	name := Name(err)
	return name == "bad_version" || name == "node_exists" || name == "no_node" || name == "refused" && Code(err) != "replaced"
}

func readRecipes(directory fs.FS) (recipes []recipeFile, err error) {
	entries, err := fs.ReadDir(directory, ".")
	if err != nil {
		return nil, withCause("bad_params", "the recipe directory cannot be read", err)
	}
	seen := map[string]bool{}
	for _, entry := range entries {
		file, lower := entry.Name(), strings.ToLower(entry.Name())
		if strings.HasPrefix(file, ".") || !strings.HasSuffix(lower, ".lua") || strings.HasSuffix(lower, "_test.lua") {
			continue
		}
		source, err := fs.ReadFile(directory, file)
		if err != nil {
			return nil, withCause("bad_params", "a recipe file cannot be read", err)
		}
		name := file[:len(file)-len(".lua")]
		if seen[name] {
			return nil, newError("bad_params", "two files have the recipe name %s: rename or remove one", name)
		}
		if seen[name] = true; !requiredBy(source)["tidelock"] {
			recipes = append(recipes, recipeFile{name: name, source: source})
		}
	}
	if len(recipes) == 0 {
		return nil, newError("bad_params", "there is no recipe file (NAME.lua) in the directory")
	}
	return librariesFirst(recipes), nil
}

func librariesFirst(recipes []recipeFile) (ordered []recipeFile) {
	visited := map[string]bool{}
	var visit func(recipeFile)
	visit = func(recipe recipeFile) {
		if visited[recipe.name] {
			return
		}
		visited[recipe.name] = true
		required := requiredBy(recipe.source)
		for _, library := range recipes {
			if required[library.name] {
				visit(library)
			}
		}
		ordered = append(ordered, recipe)
	}
	for _, recipe := range recipes {
		visit(recipe)
	}
	return ordered
}

func (c *Client) findNode(ctx context.Context, path string) (*Node, error) {
	result, err := c.sendRead(ctx, "get", path) // recipes are outside the prefix
	if err == nil {
		node := nodeOf(result)
		return &node, nil
	}
	if Name(err) == "no_node" {
		return nil, nil
	}
	return nil, err
}

func (c *Client) awaitMigration(ctx context.Context, name string) error {
	for {
		if node, err := c.findNode(ctx, migrationsDirectory+name); node == nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(migrationPoll):
		}
	}
}

// changedRecipes waits for migrations, and then returns the recipes whose stored source differs.
func (c *Client) changedRecipes(ctx context.Context, recipes []recipeFile) (changed []recipeFile, err error) {
	for _, recipe := range recipes {
		if err = c.awaitMigration(ctx, recipe.name); err != nil {
			return nil, err
		}
	}
	for _, recipe := range recipes {
		if recipe.stored, err = c.findNode(ctx, recipesDirectory+recipe.name); err != nil {
			return nil, err
		}
		if recipe.stored == nil || !bytes.Equal(recipe.stored.Data, recipe.source) {
			changed = append(changed, recipe)
		}
	}
	return changed, nil
}

func (r recipeFile) operation(builtIn []any) ([]any, error) {
	if r.stored != nil {
		return []any{"set", recipesDirectory + r.name, r.source, r.stored.Version}, nil
	}
	for _, name := range builtIn {
		if asString(name) == r.name {
			return nil, newError("refused", "%s is a built-in recipe: rename your file. To override the built-in recipe "+
				"instead, deploy your file once with `tidelock recipe put --shipped` (shipped means built-in)", r.name)
		}
	}
	return []any{"create", recipesDirectory + r.name, r.source, Map{"parents": true}}, nil
}

func (c *Client) storeRecipes(ctx context.Context, recipes []recipeFile) (names []string, err error) {
	changed, err := c.changedRecipes(ctx, recipes)
	if len(changed) == 0 {
		return nil, err
	}
	status, err := c.Read(ctx, "status")
	if err != nil {
		return nil, err
	}
	operations := make([]any, len(changed))
	for i, recipe := range changed {
		if operations[i], err = recipe.operation(asList(status["shipped"])); err != nil {
			return nil, err
		}
		names = append(names, recipe.name)
	}
	_, err = c.sendWrite(ctx, "multi", []any{operations}, c.guardedOptions(ctx, nil))
	return names, err
}

func (c *Client) checkMigrations(ctx context.Context, recipes []recipeFile) error {
	changed, err := c.changedRecipes(ctx, recipes)
	for i := 0; err == nil && i < len(changed); i++ {
		var failure *Node
		if failure, err = c.findNode(ctx, migrationsDirectory+changed[i].name+".failed"); failure != nil {
			return newError("refused", "the data migration of recipe %s failed and was undone: %s",
				changed[i].name, failure.Data)
		}
	}
	return err
}
