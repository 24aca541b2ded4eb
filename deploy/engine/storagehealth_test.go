package engine

import "testing"

func TestStorageProbeCountsPollsUntilAResponse(t *testing.T) {
	response, asked := make(chan struct{}), make(chan struct{})
	s := storageProbe{probe: func() { asked <- struct{}{}; <-response }}
	for want := range 3 {
		if got := s.poll(); got != want {
			t.Errorf("%d looks without an answer, want %d", got, want)
		}
		if want == 0 {
			<-asked
		}
	}
	close(response)
	<-s.done
	if got := s.poll(); got != 0 {
		t.Errorf("%d looks without an answer after one, want 0", got)
	}
	<-asked
	<-s.done
}
