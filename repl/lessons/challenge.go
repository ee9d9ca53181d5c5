package lessons

// challenge is what a lesson has if its only step is a goal without a recipe.
type challenge struct {
	hints []string
}

func (c *challenge) read(d directive) error {
	if d.name == "hint" {
		c.hints = append(c.hints, d.text)
	}
	return nil
}
