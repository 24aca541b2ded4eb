use std::time::Duration;

use aws_sdk_sqs::error::DisplayErrorContext;
use aws_sdk_sqs::types::Message;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::signal::unix::{SignalKind, signal};

use crate::Error;

struct Application<'a> {
    sqs: &'a aws_sdk_sqs::Client,
    sns: &'a aws_sdk_sns::Client,
    jobs: String,
    steps: String,
    topic: String,
}

/// Produces and consumes until SIGTERM.
pub async fn run(sqs: &aws_sdk_sqs::Client, sns: &aws_sdk_sns::Client) -> Result<(), Error> {
    let app = Application {
        sqs,
        sns,
        jobs: queue_url(sqs, "jobs").await?,
        steps: queue_url(sqs, "steps.fifo").await?,
        topic: std::env::var("TOPIC_ARN")?,
    };
    let mut terminate = signal(SignalKind::terminate())?;
    tokio::select! {
        result = app.produce() => result?,
        () = app.consume(&app.jobs) => {}
        () = app.consume(&app.steps) => {}
        _ = terminate.recv() => {}
    }
    Ok(())
}

async fn queue_url(sqs: &aws_sdk_sqs::Client, name: &str) -> Result<String, Error> {
    let found = sqs.get_queue_url().queue_name(name).send().await?;
    Ok(found.queue_url.ok_or("the response has no URL")?)
}

/// Logs the failure of an action, and reports whether it succeeded.
fn succeeded(result: Result<(), Error>) -> bool {
    if let Err(error) = &result {
        eprintln!("WARN {}", DisplayErrorContext(&**error));
    }
    result.is_ok()
}

impl Application<'_> {
    async fn produce(&self) -> Result<(), Error> {
        let mut lines = BufReader::new(tokio::io::stdin()).lines();
        while let Some(line) = lines.next_line().await? {
            let [destination, body, group] = line.split(' ').collect::<Vec<_>>()[..] else {
                return Err(format!("expected three words: {line}").into());
            };
            while !succeeded(self.send(destination, body, group).await) {
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
            println!("sent {destination} {body}");
        }
        Ok(())
    }

    async fn send(&self, destination: &str, body: &str, group: &str) -> Result<(), Error> {
        let message = self.sqs.send_message().message_body(body);
        match destination {
            "jobs" => drop(message.queue_url(&self.jobs).send().await?),
            "steps.fifo" => {
                let ordered = message.message_group_id(group).message_deduplication_id(body);
                ordered.queue_url(&self.steps).send().await?;
            }
            _ => drop(self.sns.publish().topic_arn(&self.topic).message(body).send().await?),
        }
        Ok(())
    }

    async fn consume(&self, url: &str) {
        loop {
            succeeded(self.poll(url).await);
        }
    }

    async fn poll(&self, url: &str) -> Result<(), Error> {
        let request = self.sqs.receive_message().queue_url(url);
        let received = request.wait_time_seconds(20).max_number_of_messages(10).send().await?;
        for message in received.messages() {
            succeeded(self.handle(url, message).await);
        }
        Ok(())
    }

    async fn handle(&self, url: &str, message: &Message) -> Result<(), Error> {
        match message.body().unwrap_or_default() {
            "poison" => return Err("cannot handle poison".into()),
            body => println!("handled {body}"),
        }
        let deletion = self.sqs.delete_message().queue_url(url);
        deletion.set_receipt_handle(message.receipt_handle.clone()).send().await?;
        Ok(())
    }
}
