package tidelock

import (
	"context"
	"io/fs"
	"strings"
	"time"
)

const (
	putAttempts   = 3
	migrationPoll = 50 * time.Millisecond
)

// PutRecipes stores the recipes in the root of a directory in one transaction, waits for their data
// migrations, and returns the names of those that have changed. Pass os.DirFS(path), or use fs.Sub
// for an embed.FS. Tests and unchanged recipes are skipped, so a program can call it at every
// start. It fails with [ErrRefused] if a migration fails, or with the code "replaced" if the files
// are those of an earlier deployment.
func (c *Client) PutRecipes(ctx context.Context, directory fs.FS) ([]string, error) {
	files, err := readRecipes(directory)
	if err != nil {
		return nil, err
	}
	stored, err := c.storeRecipes(ctx, files)
	for attempt := 1; attempt < putAttempts && mayBeRace(err); attempt++ {
		stored, err = c.storeRecipes(ctx, files)
	}
	if err == nil && len(stored) > 0 {
		_, err = c.awaitPlan(ctx, files, true)
	}
	if err != nil {
		return nil, err
	}
	return stored, nil
}

// mayBeRace reports whether another instance of the program may be storing the same files.
func mayBeRace(err error) bool {
	name := Name(err)
	return name == "bad_version" || name == "node_exists" || name == "no_node" || name == "refused"
}

// readRecipes returns pairs of a name and a source.
func readRecipes(directory fs.FS) ([]any, error) {
	entries, err := fs.ReadDir(directory, ".")
	if err != nil {
		return nil, withCause("bad_params", "the recipe directory cannot be read", err)
	}
	files := []any{}
	for _, entry := range entries {
		file, lower := entry.Name(), strings.ToLower(entry.Name())
		if strings.HasPrefix(file, ".") || !strings.HasSuffix(lower, ".lua") || strings.HasSuffix(lower, "_test.lua") {
			continue
		}
		source, err := fs.ReadFile(directory, file)
		if err != nil {
			return nil, withCause("bad_params", "a recipe file cannot be read", err)
		}
		files = append(files, []any{file[:len(file)-len(".lua")], append([]byte{}, source...)})
	}
	return files, nil
}

// awaitPlan returns the first plan in which no migration is running.
func (c *Client) awaitPlan(ctx context.Context, files []any, verify bool) (Map, error) {
	for {
		plan, err := c.sendRead(ctx, "recipe.plan", files, Map{"verify": verify})
		if len(asList(plan["migrating"])) == 0 {
			return plan, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(migrationPoll):
		}
	}
}

func (c *Client) storeRecipes(ctx context.Context, files []any) (names []string, err error) {
	plan, err := c.awaitPlan(ctx, files, false)
	for _, name := range asList(plan["changed"]) {
		names = append(names, asString(name))
	}
	if len(names) > 0 { // recipes are outside the prefix
		_, err = c.sendWrite(ctx, "multi", []any{plan["ops"]}, c.guardedOptions(ctx, nil, guards))
	}
	return names, err
}
