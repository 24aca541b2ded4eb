//! A client of the AWS SDK for Rust. Without an argument, it is an "application" as e2e/clients defines that.
//! With the argument "features", it checks the SDK's features instead.

mod application;
mod features;

type Error = Box<dyn std::error::Error + Send + Sync>;

#[tokio::main]
async fn main() -> Result<(), Error> {
    let config = aws_config::load_from_env().await;
    let sqs = aws_sdk_sqs::Client::new(&config);
    let sns = aws_sdk_sns::Client::new(&config);
    if std::env::args().nth(1).as_deref() == Some("features") {
        return features::check(&sqs, &sns).await;
    }
    application::run(&sqs, &sns).await?;
    std::process::exit(0) // the runtime would wait for the blocked read of standard input
}
