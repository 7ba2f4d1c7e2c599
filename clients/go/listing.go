package tidelock

import "context"

const listingAttempts = 10

// pageReader reads the page after previous, which is nil at first. It adds options to its request.
type pageReader func(previous, options Map) (Map, error)

// readPages returns the results of all pages of a listing, which show one moment. It starts again if
// the server no longer has the snapshot of the first page, as after a reconnection.
func readPages(path string, read pageReader) ([]Map, error) {
	for attempt := 0; attempt < listingAttempts; attempt++ {
		if pages, err := tryPages(read); pages != nil || err != nil {
			return pages, err
		}
	}
	return nil, newError("busy", "the snapshot for the listing of %s ended too often: retry", path)
}

// tryPages returns nil if the listing must start again.
func tryPages(read pageReader) ([]Map, error) {
	first, err := read(nil, Map{})
	pages := []Map{first}
	for page := first; err == nil && (page["more"] == true || asMap(page["value"])["more"] == true); pages = append(pages, page) {
		if page, err = read(page, Map{"snapshot": first["snapshot"]}); Name(err) == "bad_option" {
			return nil, nil
		}
	}
	if err != nil {
		return nil, err
	}
	return pages, nil
}

// Children returns the names of all children of a node at one moment, in byte order.
func (c *Client) Children(ctx context.Context, path string) (names []string, err error) {
	pages, err := readPages(path, func(previous, options Map) (Map, error) {
		if listed := asList(previous["children"]); len(listed) > 0 {
			options["after"] = listed[len(listed)-1]
		}
		return c.Read(ctx, "children", path, options)
	})
	for _, page := range pages {
		for _, name := range asList(page["children"]) {
			names = append(names, asString(name))
		}
	}
	return names, err
}

// queryAll returns the entries in one field of all pages of a built-in recipe's listing.
func (c *Client) queryAll(ctx context.Context, function, path, field string) (entries []any, err error) {
	pages, err := readPages(path, func(previous, options Map) (Map, error) {
		args := Map{"path": path}
		if previous != nil {
			args["after"] = asMap(previous["value"])["after"]
		}
		return c.sendRead(ctx, "query", function, args, options)
	})
	for _, page := range pages {
		entries = append(entries, asList(asMap(page["value"])[field])...)
	}
	return entries, explainRecipeDenial(err, function, path)
}
