package sqs

import (
	"encoding/base64"
	"encoding/json"
	"slices"

	"dms/facade/apierror"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// moveHandle is the content of a task handle, which is opaque to clients.
type moveHandle struct {
	Task   string `json:"taskId"`
	Source string `json:"sourceArn"`
}

// maxTaskHandle limits a decoded task handle, in bytes.
const maxTaskHandle = 1024

func (a adapter) startMoveTask(c *middleware.Call, in MoveInput) (any, error) {
	rate, err := in.MaxNumberOfMessagesPerSecond.Within("MaxNumberOfMessagesPerSecond", 1, service.MaxMoveRate, 0)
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
	job, err := a.svc.StartMove(c, to, name, rate)
	if err != nil {
		return nil, err
	}
	return TaskHandle{TaskHandle: taskHandle(job, in.SourceArn)}, nil
}

func (a adapter) findQueueByARN(c *middleware.Call, parameter, arn string) (string, error) {
	missing := awserr.Errorf(awserr.ResourceNotFound, "The resource that you specified for the %s parameter doesn't exist.", parameter)
	name, ok := a.svc.QueueOfARN(c, arn)
	if !ok {
		return "", missing
	}
	err := a.svc.FindQueue(c, "", name, true)
	if apierror.Is(err, errcode.QueueNotFound) {
		return "", missing
	}
	return name, err
}

func taskHandle(j domain.Job, source string) string {
	text, _ := json.Marshal(moveHandle{Task: string(j.ID), Source: source}) // strings cannot fail
	return base64.StdEncoding.EncodeToString(text)
}

func (a adapter) listMoveTasks(c *middleware.Call, in MoveInput) (any, error) {
	maximum, err := in.MaxResults.Within("MaxResults", 1, 10, 1)
	if err != nil {
		return nil, err
	}
	if _, err := a.findQueueByARN(c, "SourceArn", in.SourceArn); err != nil {
		return nil, err
	}
	tasks, err := a.svc.MoveTasks(c)
	if err != nil {
		return nil, err
	}
	var response MoveTasks
	for _, j := range tasks[:min(maximum, len(tasks))] {
		one := MoveTask{
			SourceArn: in.SourceArn, Status: moveStates[j.State], StartedTimestamp: j.Created.UnixMilli(), Moved: j.Moved, ToMove: j.Total - j.Skipped, Rate: j.Request.Rate,
		}
		if j.Request.Other != "" {
			one.DestinationArn = a.svc.MaskARNs(c, a.svc.QueueARN(c, j.Request.OtherName))
		}
		switch {
		case j.State == domain.JobRunning:
			one.TaskHandle = taskHandle(j, in.SourceArn)
		case j.State == domain.JobFailed && j.Problem == domain.ProblemOverQuota:
			one.FailureReason = awserr.OverLimit.Code
		case j.State == domain.JobFailed && j.Request.Other != "":
			one.FailureReason = awserr.QueueDoesNotExist.Code
		case j.State == domain.JobFailed:
			one.FailureReason = "CouldNotDetermineMessageSource"
		}
		response.Results = append(response.Results, one)
	}
	return response, nil
}

var moveStates = map[domain.JobState]string{domain.JobRunning: "RUNNING", domain.JobDone: "COMPLETED", domain.JobCancelled: "CANCELLED", domain.JobFailed: "FAILED"}

func (a adapter) cancelMoveTask(c *middleware.Call, in TaskHandle) (any, error) {
	var h moveHandle
	text, err := base64.StdEncoding.DecodeString(in.TaskHandle)
	if err != nil || len(text) > maxTaskHandle || json.Unmarshal(text, &h) != nil || h.Task == "" {
		return nil, awserr.Errorf(awserr.InvalidParameterValue, "Value for parameter TaskHandle is invalid.")
	}
	if _, err := a.findQueueByARN(c, "SourceArn", h.Source); err != nil {
		return nil, err
	}
	missing := awserr.Errorf(awserr.ResourceNotFound, "Task does not exist.")
	tasks, err := a.svc.MoveTasks(c)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(tasks, func(j domain.Job) bool { return string(j.ID) == h.Task && j.State == domain.JobRunning })
	if i < 0 {
		return nil, missing
	}
	job, err := a.svc.CancelJob(c, c.Queue, tasks[i].ID)
	return MovedMessages{Moved: job.Moved}, err
}
