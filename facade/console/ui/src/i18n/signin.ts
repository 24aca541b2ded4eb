export const signin = {
  'signin.key': ['Access key ID', 'ID de clé d’accès'],
  'signin.secret': ['Secret access key', 'Clé d’accès secrète'],
  'signin.invalid': ['The access key ID or secret is incorrect. Five failed attempts lock the key for five minutes.', 'L’ID ou le secret est incorrect. Cinq échecs verrouillent la clé pendant cinq minutes.'],
  'signin.bound': ['This project requires a client certificate and does not accept access keys.', 'Ce projet exige un certificat client et n’accepte pas les clés d’accès.'],
  'signin.throttled': ['Too many attempts. Try again in a minute.', 'Trop de tentatives. Réessayez dans une minute.'],
  'signin.unavailable': ['Sign-in is temporarily unavailable. Try again.', 'La connexion est temporairement indisponible. Réessayez.'],
  'signin.cookie': ['The session could not be started. Allow cookies, and open the console at the public URL of the service.', 'La session n’a pas pu démarrer. Autorisez les cookies et ouvrez la console à l’URL publique du service.'],
  'signin.none': ['No sign-in method is enabled. Ask the operator to set console.access_key_sign_in, or to add a console client to an identity provider.', 'Aucune méthode de connexion n’est activée. Demandez à l’opérateur de définir console.access_key_sign_in ou d’ajouter un client console à un fournisseur d’identité.'],
} as const;
