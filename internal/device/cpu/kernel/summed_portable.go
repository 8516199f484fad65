package kernel

func transposePortable(a *transposeArgs) {
	for n := range a.n {
		for i := range Lanes {
			for j, v := range pixel(a.src, (n*a.srcStep+i*a.srcRow)/4) {
				*offset(a.dst, (n*a.dstStep+j*a.dstRow)/4+i) = v
			}
		}
	}
}

func summedPortable(rows, groups int, a *summedArgs) {
	var x laneVector
	for row := range rows * a.tiles {
		for group := range groups {
			var acc laneVector
			for k := range a.runs*Lanes + a.tail {
				run, lane := k/Lanes, k%Lanes
				fillLanes(&x, *offset(a.x, (row*a.xRow+run*a.xRun)/4+lane))
				fmaLanes(&acc, pixel(a.dy, (group*a.dyGroup+k*a.dyLane)/4), &x)
			}
			dst := pixel(a.dst, (row*a.dstRow+group*a.dstGroup)/4)
			if a.accumulate {
				for l, v := range dst {
					acc[l] += v
				}
			}
			*dst = acc
		}
	}
}

// winogradGradientPortable is A y down the columns, then along the rows.
func winogradGradientPortable(a *winogradGradientArgs) {
	for i := range square {
		var half [winogradOut][winogradIn]float32
		for c := range half {
			y := func(r int) float32 { return *offset(a.src, (r*winogradOut+c)*square+i) }
			half[c] = winogradGradient(y(0), y(1), y(2), y(3))
		}
		for r := range winogradIn {
			for c, v := range winogradGradient(half[0][r], half[1][r], half[2][r], half[3][r]) {
				*offset(a.dst, (r*winogradIn+c)*a.position/4+i) = v
			}
		}
	}
}

// winogradGradient is A y for one direction.
func winogradGradient(y0, y1, y2, y3 float32) [winogradIn]float32 {
	even, odd := y0+y2, y1+y3
	farEven, farOdd := fma32(4, y2, y0), fma32(4, y3, y1)
	return [winogradIn]float32{y0, even + odd, even - odd, fma32(2, farOdd, farEven), fma32(-2, farOdd, farEven), y3}
}
