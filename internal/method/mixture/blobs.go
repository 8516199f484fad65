package mixture

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/method/mixture/blob"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// blobName is a sample's block that holds its blob's row, column, radius and contrast.
const blobName = "blob"

func (s spec) hasBlobs() bool { return s.Blobs != [3]int{} }

// image returns the shape of the images in which blobs are sought and painted.
func (s spec) image() device.Shape { return device.Shape{C: s.Blobs[0], H: s.Blobs[1], W: s.Blobs[2]} }

// seeksBlobs reports whether the next step reads blobs in the place of codes.
func (f *fit) seeksBlobs() bool { return f.stage() == blobCountStage || f.stage() == blobStage }

// A blobReader measures the blobs of private images on a worker.
type blobReader struct {
	fit      *fit
	worker   *phase.Worker
	cache    *phase.Cache[blob.Blob]
	detector *statistics.Extractor // from the first stage of blobs on
}

func newBlobReader(f *fit, w *phase.Worker) *blobReader {
	return &blobReader{fit: f, worker: w, cache: phase.NewCache[blob.Blob](w.Data.Len(), blob.Bytes(f.image()))}
}

func (r *blobReader) compile() (err error) {
	if r.detector == nil {
		r.detector, err = statistics.NewExtractor(blob.Detector{}, r.fit.image(), nil, r.worker.Device, r.worker.Threads)
	}
	return err
}

// Drop implements worker.Dropper.
func (r *blobReader) Drop() {
	if r.cache.Drop(); r.detector != nil {
		device.Close(r.detector.Executable)
	}
	r.detector = nil
}

// add adds an image's values for a stage of blobs to its class's row. Unless the image is cached, it takes the detector's vector.
func (r *blobReader) add(image int, vector []float32, group func(int) []float32) {
	pixels := func() []float32 { return phase.Levels(r.worker.Data.Image(image)) }
	blobs, class := r.cache.Get(image, func() []blob.Blob { return blob.Best(vector, r.fit.image()) }), r.worker.Data.Label(image)
	if r.fit.stage() == blobCountStage {
		blob.Count(group(class), blobs)
	} else {
		r.fit.blobs.Describe(group(class), blobs, class, pixels)
	}
}

// drawBlob reports whether a class has a blob, and then enters one in the sample.
func (m *model) drawBlob(x sample, class int, random *draws.Stream) bool {
	if !m.hasBlobs() {
		return false
	}
	b, ok := m.blobs.Draw(class, random)
	if ok {
		x[blobName] = []float32{b.Y, b.X, b.Radius, b.Contrast}
	}
	return ok
}

// Paints implements sampler.Painter.
func (m *model) Paints(class int) bool { return m.blobs.Has(class) }

// Paint implements sampler.Painter. It adds the blobs that were drawn with the images' starts.
func (m *model) Paint(c sampler.Cohort) {
	for i, b := range c.Targets[blobName] {
		m.blobs.Paint(c.Images[i], c.Class, blob.Blob{Y: b[0], X: b[1], Radius: b[2], Contrast: b[3]})
	}
}
