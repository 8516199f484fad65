package config

func (d *Data) checkAttributes(c *checker) {
	if len(d.Attributes) == 0 {
		return
	}
	c.require("data.attributes", d.Table.File != "", "names columns of data.table, which is not given")
	c.require("data.class_names", d.Table.Label != "" || len(d.ClassNames) == 1, "must hold one name, since data.attributes without data.table.label puts all images into one class")
	err := d.Attributes.Check(d.Table.Label)
	c.require("data.attributes", err == nil, "cannot be used: %v", err)
}

// checkAttributes refuses the methods that would drop them.
func (r *RunSpec) checkAttributes(c *checker) {
	if len(r.Data.Attributes) == 0 {
		return
	}
	const one = "takes one label for each image: remove it, or data.attributes"
	c.require("direct", r.Direct == nil, one)
	c.require("prototypes", r.Prototypes == nil, one)
	c.require("teacher", r.Teacher == nil, one)
	c.require("distill", r.Distill == nil, one)
}
