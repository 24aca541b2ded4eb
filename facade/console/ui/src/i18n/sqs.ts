export const sqs = {
  'sqs.dlq': ['Dead-letter queue', 'File de lettres mortes'],
  'sqs.nodlq': ['None (keep in this queue)', 'Aucune (garder dans cette file)'],
  'sqs.dlqmissing': ['This queue was deleted, so dead letters stay here. Recreate it, or choose another.', 'Cette file a été supprimée : les lettres mortes restent ici. Recréez-la, ou choisissez-en une autre.'],
  'sqs.dlqtext': ['SQS messages move there after {n, plural, one {# receive} other {# receives}}.', 'Les messages SQS y sont déplacés après {n, plural, one {# réception} other {# réceptions}}.'],
  'sqs.sources': ['Dead-letter queue of', 'File de lettres mortes de'],
  'sqs.depth': ['{name} ({n, plural, =0 {empty} other {# from all sources}})', '{name} ({n, plural, =0 {vide} other {# toutes sources confondues}})'],
  'sqs.redrive': ['Redrive to source', 'Relancer vers la source'],
  'sqs.delay': ['Delivery delay (s)', 'Délai de livraison (s)'],
  'connect.title': ['Connect', 'Connexion'],
  'connect.topic': ['Subscribers receive from their own queue or URL.', 'Les abonnés reçoivent dans leur propre file ou à leur URL.'],
  'connect.nogroup': ['To receive over REST, create a consumer group without a target.', 'Pour recevoir par REST, créez un groupe de consommateurs sans cible.'],
} as const;
