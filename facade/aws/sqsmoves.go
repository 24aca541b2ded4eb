package aws

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"slices"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/sqs"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// moveHandle is the content of a task handle, which is opaque to clients.
type moveHandle struct {
	Task   string `json:"taskId"`
	Source string `json:"sourceArn"`
}

// maxTaskHandle limits a decoded task handle, in bytes.
const maxTaskHandle = 1024

// MaxMoveRate is the highest rate limit of a task, in messages per second.
const MaxMoveRate = 500

func (a *Adapter) startMoveTask(c *middleware.Call, in sqs.MoveInput) (any, error) {
	rate, err := in.MaxNumberOfMessagesPerSecond.Within("MaxNumberOfMessagesPerSecond", 1, MaxMoveRate, 0)
	if err != nil {
		return nil, err
	}
	var to domain.QueueRef
	var name string
	if in.DestinationArn != "" {
		if name, err = a.findQueueByARN(c, "DestinationArn", in.DestinationArn); err != nil {
			return nil, err
		}
		to = c.Queue
	}
	if _, err := a.findQueueByARN(c, "SourceArn", in.SourceArn); err != nil {
		return nil, err
	}
	job, err := a.StartMove(c, to, name, rate)
	if err != nil {
		return nil, err
	}
	return sqs.TaskHandle{TaskHandle: taskHandle(job, in.SourceArn)}, nil
}

// StartMove starts to move the messages of the call's queue to the named queue, or to their sources if to is zero.
func (a *Adapter) StartMove(c *middleware.Call, to domain.QueueRef, name string, rate int) (domain.Job, error) {
	if to.Queue != "" { // any queue can be named in a redrive policy, so its messages need not be dead letters
		if err := c.CheckData(middleware.MovesMessages, c.Queue.Queue, "a move task with a destination"); err != nil {
			return domain.Job{}, err
		}
	}
	queues, err := a.selectQueues(c, unlimited, func(_ domain.QueueID, name string) bool { return !isTopicName(name) })
	if err != nil {
		return domain.Job{}, err
	}
	dead, err := a.o.Queues.Queue(c.Context(), c.Queue)
	if err != nil {
		return domain.Job{}, err
	}
	if slices.ContainsFunc(queues, func(q domain.Queue) bool { return q.Ref == to && q.Mode == domain.FIFO && dead.Mode != domain.FIFO }) {
		// The messages have no order, and may lack the group and deduplication IDs that FIFO consumers rely on.
		return domain.Job{}, sqs.Errorf(sqs.InvalidParameterValue, "Messages cannot be moved from a standard queue to a FIFO queue.")
	}
	c.Info.Object.Destination = cmp.Or(string(to.Queue), string(domain.ToSources))
	sources := slices.DeleteFunc(queues, func(q domain.Queue) bool { return !q.DeadLettersGoTo(dead) })
	if len(sources) == 0 {
		return domain.Job{}, sqs.Errorf(sqs.InvalidParameterValue, "Source queue must be configured as a Dead Letter Queue.")
	}
	forbidden := func(q domain.Queue) bool { return !c.May(tenancy.Manage, q.Ref.Queue) }
	if to.Queue == "" && slices.ContainsFunc(sources, forbidden) { // the messages go back there
		return domain.Job{}, &errcode.Error{Code: errcode.AccessDenied}
	}
	tasks, err := a.moveTasks(c)
	if err != nil {
		return domain.Job{}, err
	}
	if slices.ContainsFunc(tasks, func(j domain.Job) bool { return j.State == domain.JobRunning }) {
		return domain.Job{}, sqs.Errorf(sqs.InvalidParameterValue, "There is already a task running. Only one active task is allowed for a source queue arn at a given time.")
	}
	return a.o.SQS.MoveQueued(c.Context(), c.Queue, to.Queue, name, rate)
}

// findQueueByARN finds the queue that a parameter names, and returns its name.
func (a *Adapter) findQueueByARN(c *middleware.Call, parameter, arn string) (string, error) {
	missing := sqs.Errorf(sqs.ResourceNotFound, "The resource that you specified for the %s parameter doesn't exist.", parameter)
	name, ok := a.queueOfARN(c, arn)
	if !ok {
		return "", missing
	}
	err := a.findSQSQueue(c, name, true)
	if apierror.Is(err, errcode.QueueNotFound) {
		return "", missing
	}
	return name, err
}

func taskHandle(j domain.Job, source string) string {
	text, err := json.Marshal(moveHandle{Task: string(j.ID), Source: source})
	if err != nil { // encoding strings cannot fail
		return ""
	}
	return base64.StdEncoding.EncodeToString(text)
}

// moveTasks returns the tasks of the call's queue, newest first.
func (a *Adapter) moveTasks(c *middleware.Call) ([]domain.Job, error) {
	jobs, err := a.o.Workbench.Jobs(c.Context(), c.Queue)
	return slices.DeleteFunc(jobs, func(j domain.Job) bool { return !j.Request.Queued }), err
}

func (a *Adapter) listMoveTasks(c *middleware.Call, in sqs.MoveInput) (any, error) {
	maximum, err := in.MaxResults.Within("MaxResults", 1, 10, 1)
	if err != nil {
		return nil, err
	}
	if _, err := a.findQueueByARN(c, "SourceArn", in.SourceArn); err != nil {
		return nil, err
	}
	tasks, err := a.moveTasks(c)
	if err != nil {
		return nil, err
	}
	var response sqs.MoveTasks
	for _, j := range tasks[:min(maximum, len(tasks))] {
		one := sqs.MoveTask{
			SourceArn: in.SourceArn, Status: moveStates[j.State], StartedTimestamp: j.Created.UnixMilli(), Moved: j.Moved, ToMove: j.Total - j.Skipped, Rate: j.Request.Rate,
		}
		if j.Request.Other != "" {
			one.DestinationArn = a.maskARNs(c, a.QueueARN(c, j.Request.OtherName))
		}
		switch {
		case j.State == domain.JobRunning:
			one.TaskHandle = taskHandle(j, in.SourceArn)
		case j.State == domain.JobFailed && j.Problem == domain.ProblemOverQuota:
			one.FailureReason = sqs.OverLimit.Code
		case j.State == domain.JobFailed && j.Request.Other != "":
			one.FailureReason = sqs.QueueDoesNotExist.Code
		case j.State == domain.JobFailed:
			one.FailureReason = "CouldNotDetermineMessageSource"
		}
		response.Results = append(response.Results, one)
	}
	return response, nil
}

var moveStates = map[domain.JobState]string{domain.JobRunning: "RUNNING", domain.JobDone: "COMPLETED", domain.JobCancelled: "CANCELLED", domain.JobFailed: "FAILED"}

func (a *Adapter) cancelMoveTask(c *middleware.Call, in sqs.TaskHandle) (any, error) {
	var h moveHandle
	text, err := base64.StdEncoding.DecodeString(in.TaskHandle)
	if err != nil || len(text) > maxTaskHandle || json.Unmarshal(text, &h) != nil || h.Task == "" {
		return nil, sqs.Errorf(sqs.InvalidParameterValue, "Value for parameter TaskHandle is invalid.")
	}
	if _, err := a.findQueueByARN(c, "SourceArn", h.Source); err != nil {
		return nil, err
	}
	missing := sqs.Errorf(sqs.ResourceNotFound, "Task does not exist.")
	tasks, err := a.moveTasks(c)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(tasks, func(j domain.Job) bool { return string(j.ID) == h.Task && j.State == domain.JobRunning })
	if i < 0 {
		return nil, missing
	}
	job, err := a.ops.CancelJob(c, c.Queue, tasks[i].ID)
	return sqs.MovedMessages{Moved: job.Moved}, err
}
