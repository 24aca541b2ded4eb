export const sqs = {
  'sqs.dlq': ['Dead-letter queue', 'File de lettres mortes'],
  'sqs.nodlq': ['None (keep in this queue)', 'Aucune (garder dans cette file)'],
  'sqs.dlqtext': ['SQS messages move there after {n, plural, one {# receive} other {# receives}}.', 'Les messages SQS y sont déplacés après {n, plural, one {# réception} other {# réceptions}}.'],
  'sqs.isdlq': ['This is a dead-letter queue: its messages are the dead letters.', 'Ceci est une file de lettres mortes : ses messages sont les lettres mortes.'],
  'sqs.sources': ['Dead-letter queue of', 'File de lettres mortes de'],
  'sqs.depth': ['{n, number} in {name}', '{n, number} dans {name}'],
  'sqs.redrive': ['Redrive to source', 'Relancer vers la source'],
  'sqs.delay': ['Delivery delay (s)', 'Délai de livraison (s)'],
  'connect.title': ['Connect', 'Connexion'],
  'connect.credentials': ['AWS clients need an access key of this project and accept any region.', 'Les clients AWS nécessitent une clé d’accès de ce projet ; la région est libre.'],
} as const;
