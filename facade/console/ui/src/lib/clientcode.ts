// Snippets that set up a client, and that send and receive over REST.
import { curl, shellQuote } from './code';

export interface Credential {
  id: string;
  secret: string;
}

const placeholder: Credential = { id: 'YOUR_ACCESS_KEY_ID', secret: 'YOUR_SECRET_ACCESS_KEY' };

/** environment sets every variable that the other snippets read. With a real region, some AWS clients would call Amazon. */
export function environment(endpoint: string, project: string, key: Credential = placeholder): string {
  return `export DMS_ENDPOINT=${shellQuote(endpoint)}
export DMS_PROJECT_ID=${shellQuote(project)}
export DMS_ACCESS_KEY=${shellQuote(key.id)}
export DMS_SECRET_KEY=${shellQuote(key.secret)}

# AWS SDKs and the AWS CLI
export AWS_ENDPOINT_URL="$DMS_ENDPOINT" AWS_ENDPOINT_URL_STS="$DMS_ENDPOINT"
export AWS_REGION=local-1 AWS_DEFAULT_REGION=local-1
export AWS_ACCESS_KEY_ID="$DMS_ACCESS_KEY" AWS_SECRET_ACCESS_KEY="$DMS_SECRET_KEY"

# curl and other REST clients
export DMS_TOKEN="$(dms token)"`;
}

interface Named {
  id: string;
  name: string;
}

/** A name that starts with a hyphen would be read as a flag. */
const argument = ({ id, name }: Named) => shellQuote(name.startsWith('-') ? id : name);

/** dmsCLI sends a message and, if there is a group, receives and acknowledges it. */
export function dmsCLI(queue: Named, group?: Named): string {
  return [`dms message send ${argument(queue)} hello`, ...(group ? [`dms message consume ${argument(queue)} ${argument(group)} --ack --wait 10s`] : [])].join('\n');
}

/** restCurl is like dmsCLI. The user fills in the receipt handle. */
export function restCurl(queue: Named, group?: Named): string {
  const send = curl({ method: 'POST', path: `/queues/${queue.id}/messages`, body: '{"messages": [{"body": "hello"}], "return_id": true}' });
  if (!group) return send;
  const path = `/queues/${queue.id}/groups/${group.id}`;
  return `# Send
${send}

# Receive
${curl({ method: 'GET', path: `${path}/messages`, query: { time_wait: 10 } })}

# Acknowledge with the "handler" of the received message
${curl({ method: 'POST', path: `${path}/ack`, body: '{"message": [{"handler": "HANDLER", "status": "success"}]}' })}`;
}

/** restPython sends, receives and acknowledges a message with the standard library. */
export function restPython(queue: Named, group: Named): string {
  return `import json
import os
import urllib.request

queue = os.environ["DMS_ENDPOINT"] + "/v2/" + os.environ["DMS_PROJECT_ID"] + "/queues/${queue.id}"
group = queue + "/groups/${group.id}"

def call(url, body=None):
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"Content-Type": "application/json"})
    request.add_unredirected_header("X-Auth-Token", os.environ["DMS_TOKEN"])
    with urllib.request.urlopen(request) as response:
        return json.load(response)

call(queue + "/messages", {"messages": [{"body": "hello"}]})
for delivery in call(group + "/messages?time_wait=10"):
    print(delivery["message"]["body"])
    call(group + "/ack", {"message": [{"handler": delivery["handler"], "status": "success"}]})
`;
}
