package expression

import "errors"

// Breaker returns the functions of circuitBreaker.expression:
//
//	NetworkErrorRatio()                fraction of responses with status 502 or 504
//	ResponseCodeRatio(a, b, c, d)      responses with a status in [a, b), divided by those in [c, d)
//	LatencyAtQuantileMS(q)             the latency in milliseconds at percentile q
func Breaker() []Function {
	return []Function{
		{Name: "NetworkErrorRatio"},
		{Name: "ResponseCodeRatio", Args: 4, Check: func(args []float64) error {
			if args[0] >= args[1] || args[2] >= args[3] {
				return errors.New("the end of each range must be higher than its start")
			}
			return nil
		}},
		{Name: "LatencyAtQuantileMS", Args: 1, Check: func(args []float64) error {
			if args[0] < 0 || args[0] > 100 {
				return errors.New("the quantile is from 0 to 100")
			}
			return nil
		}},
	}
}

// Retry returns the functions of buffering.retryExpression: Attempts() is the number of attempts so far, ResponseCode() the
// status of the last one, IsNetworkError() whether that was 502 or 504, and RequestMethod() the method.
func Retry() []Function {
	return []Function{{Name: "Attempts"}, {Name: "IsNetworkError", Kind: Bool}, {Name: "RequestMethod", Kind: Text}, {Name: "ResponseCode"}}
}
