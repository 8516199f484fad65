package config

func (d *Data) checkAttributes(c *checker) {
	if len(d.Attributes) == 0 {
		return
	}
	c.require("data.attributes", d.Table.File != "", "names columns of data.table, which is not given")
	c.require("data.class_names", d.Table.Label != "" || len(d.ClassNames) == 1, "must hold one name, since data.attributes without data.table.label puts all images into one class")
	for _, a := range d.Attributes {
		c.require("data.attributes", d.Table.Version == 2 || len(a.Missing) == 0 && a.Decimal+a.Symbol == "", "takes missing, decimal and symbol only with data.table.version: 2")
	}
	err := d.Attributes.Check(d.Table.Label)
	c.require("data.attributes", err == nil, "cannot be used: %v", err)
}

// checkAttributes refuses the methods that would ignore data.attributes.
func (r *RunSpec) checkAttributes(c *checker) {
	if len(r.Data.Attributes) == 0 {
		return
	}
	if r.Direct != nil {
		c.require("direct", r.Direct.IsLinear(), "takes one label for each image, unless its kind is linear: set that kind with an encoder, or remove data.attributes")
		return
	}
	c.require("data.attributes", r.Mixture != nil && r.Mixture.Format >= TokenFormat && r.Guide != nil,
		"needs a mixture and a guide of format 5 or later, since no other method draws several labels: 'dploda init' writes them, for a base that draws pixels and without --method")
}
