use aws_sdk_sqs::primitives::Blob;
use aws_sdk_sqs::types::{
    DeleteMessageBatchRequestEntry, Message, MessageAttributeValue, MessageSystemAttributeName, QueueAttributeName,
    SendMessageBatchRequestEntry,
};

use crate::Error;

const TEXT: &str = "Größe <&> \"𝄞\"";

/// Panics or fails if the service does not behave as the SDK expects.
pub async fn check(sqs: &aws_sdk_sqs::Client, sns: &aws_sdk_sns::Client) -> Result<(), Error> {
    let mut urls = Vec::new();
    for name in ["rust-a", "rust-b", "rust-c"] {
        urls.extend(sqs.create_queue().queue_name(name).send().await?.queue_url);
    }
    let pages = sqs.list_queues().queue_name_prefix("rust-").into_paginator().page_size(2);
    assert_eq!(pages.items().send().try_collect().await?, urls);

    messages(sqs, &urls[0]).await?;
    topics(sqs, sns, &urls[1]).await?;
    typed_errors(sqs, sns, &urls[2]).await;
    Ok(())
}

async fn receive(sqs: &aws_sdk_sqs::Client, url: &str) -> Result<Message, Error> {
    let request = sqs.receive_message().queue_url(url).wait_time_seconds(20).message_attribute_names("All");
    let received = request.message_system_attribute_names(MessageSystemAttributeName::All).send().await?;
    Ok(received.messages().first().ok_or("no message arrived")?.clone())
}

async fn messages(sqs: &aws_sdk_sqs::Client, url: &str) -> Result<(), Error> {
    let bytes = MessageAttributeValue::builder().data_type("Binary").binary_value(Blob::new([0, 255])).build()?;
    let entry = SendMessageBatchRequestEntry::builder().id("a").message_body(TEXT).message_attributes("bytes", bytes.clone()).build()?;
    let sent = sqs.send_message_batch().queue_url(url).entries(entry).send().await?;
    assert!(sent.failed().is_empty(), "{sent:?}");

    let first = receive(sqs, url).await?;
    assert_eq!((first.body(), first.message_id()), (Some(TEXT), Some(sent.successful()[0].message_id())));
    assert_eq!(first.message_attributes().and_then(|all| all.get("bytes")), Some(&bytes));
    let release = sqs.change_message_visibility().queue_url(url).visibility_timeout(0);
    release.set_receipt_handle(first.receipt_handle).send().await?;

    let second = receive(sqs, url).await?;
    let count = second.attributes().and_then(|all| all.get(&MessageSystemAttributeName::ApproximateReceiveCount));
    assert_eq!(count.map(String::as_str), Some("2"));
    let valid = DeleteMessageBatchRequestEntry::builder().id("valid").set_receipt_handle(second.receipt_handle).build()?;
    let invalid = DeleteMessageBatchRequestEntry::builder().id("invalid").receipt_handle("x").build()?;
    let deleted = sqs.delete_message_batch().queue_url(url).entries(valid).entries(invalid).send().await?;
    assert_eq!((deleted.successful()[0].id(), deleted.failed()[0].code()), ("valid", "ReceiptHandleIsInvalid"));
    Ok(())
}

async fn topics(sqs: &aws_sdk_sqs::Client, sns: &aws_sdk_sns::Client, url: &str) -> Result<(), Error> {
    let described = sqs.get_queue_attributes().queue_url(url).attribute_names(QueueAttributeName::QueueArn).send().await?;
    let queue = described.attributes().and_then(|all| all.get(&QueueAttributeName::QueueArn)).ok_or("the queue has no ARN")?;
    let topic = sns.create_topic().name("rust").send().await?.topic_arn.ok_or("the topic has no ARN")?;
    let subscription = sns.subscribe().topic_arn(&topic).protocol("sqs").endpoint(queue);
    subscription.attributes("RawMessageDelivery", "true").send().await?;
    let listed = sns.list_subscriptions_by_topic().topic_arn(&topic).into_paginator().items().send().try_collect().await?;
    assert_eq!(listed.iter().map(|s| s.endpoint()).collect::<Vec<_>>(), [Some(queue.as_str())]);

    sns.publish().topic_arn(&topic).message(TEXT).send().await?;
    assert_eq!(receive(sqs, url).await?.body(), Some(TEXT));
    Ok(())
}

async fn typed_errors(sqs: &aws_sdk_sqs::Client, sns: &aws_sdk_sns::Client, url: &str) {
    let error = sqs.get_queue_url().queue_name("missing").send().await.unwrap_err().into_service_error();
    assert!(error.is_queue_does_not_exist(), "{error:?}");

    let other = sqs.create_queue().queue_name("rust-c").attributes(QueueAttributeName::VisibilityTimeout, "7");
    let error = other.send().await.unwrap_err().into_service_error();
    assert!(error.is_queue_name_exists(), "{error:?}");

    let error = sqs.delete_message().queue_url(url).receipt_handle("x").send().await.unwrap_err().into_service_error();
    assert!(error.is_receipt_handle_is_invalid(), "{error:?}");

    let account = url.rsplit('/').nth(1).unwrap_or_default();
    let publication = sns.publish().topic_arn(format!("arn:aws:sns:local-1:{account}:missing")).message("x");
    let error = publication.send().await.unwrap_err().into_service_error();
    assert!(error.is_not_found_exception(), "{error:?}");
}
