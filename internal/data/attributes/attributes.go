// Package attributes describes the labels that an image has beside its class. An image with one label has none.
//
// The class stays apart from them, since it is never unknown and so partitions the images. An image adds to one class's
// row of a sum, so all classes' means cost the ε of one. Further labels overlap, and need a regression.
package attributes

// Limits of a Schema.
const (
	MaxLabels     = 64  // with the class
	MaxIndicators = 256 // the values of all attributes
)

// A Kind says how the owner's table writes an attribute.
type Kind string

// The kinds of attributes. Binary and Item have two values, of which the second is yes.
const (
	Category Kind = "category"
	Binary   Kind = "binary"
	Item     Kind = "item" // of a list in a cell
	Binned   Kind = "binned"
)

// An Attribute is one label. It is public, as class names are.
type Attribute struct {
	Name   string   `json:"name"` // of its column, or of the item
	Kind   Kind     `json:"kind"`
	Values []string `json:"values"` // as the owner writes them; an item has "0" and "1"
	List   *List    `json:"list,omitempty"`
}

// A List is the column that holds an item.
type List struct {
	Column    string `json:"column"`
	Separator string `json:"separator"`
	None      string `json:"none"` // the cell without any item, such as "No Finding"
}

// A Schema is the attributes of a collection.
type Schema []Attribute

// Indicators is the length of a row's one-hot encoding.
func (s Schema) Indicators() (n int) {
	for _, a := range s {
		n += len(a.Values)
	}
	return n
}

// A Row has the index of each attribute's value, or Unknown. Those of real images are private.
type Row []int16

// Unknown stands for an empty or uncertain cell.
const Unknown = -1

// Centred is a row's one-hot encoding less some means. It is zero where the row is Unknown.
func (s Schema) Centred(row Row, means []float32) []float32 {
	centred, first := make([]float32, len(means)), 0
	for j, a := range s {
		if row[j] != Unknown {
			for i := first; i < first+len(a.Values); i++ {
				centred[i] = -means[i]
			}
			centred[first+int(row[j])]++
		}
		first += len(a.Values)
	}
	return centred
}

// Moments are noised estimates, in which every unit counts alike.
type Moments struct {
	Means      []float32 // [class][indicator]: each value's probability, where its attribute is known
	Covariance []float32 // [indicator][indicator]: the mean outer product of the rows, each Centred by its class's means
	Noise      float32   // the standard deviation of an element of Covariance
}
