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
