package stored

// Demos are the hashes of the configs that `dploda demo` has had.
var Demos = []string{
	"73b0b0674d086af4cc708da658a24069f97fa8805945295adc9913ebe3c4808a", // with prototypes
	"4d474426744efb89e6ae8bbbef9bd79e2997b1cc0a9630eaf7f1ba3cd55258c8",
	"f33ea29c7a46a8a6fcdf09340ecb53390679f117cc0b3239e77ae6ec5835fe5a",
	"b2f40fedc42434821b8fd6f412cbf2e0e0420d0a335d2e7485d0993f74885418", // without a guide
	"fa7b7e9a899fec757c7cb0e5f4f637dbac5baa485a104dc9e3a8083077d5998d", // in format 4
	"c0e35a88602754a87c773c0954b53ca43ae1c3a78c59d9372615e8c2482ed470", // without refinement
}
