# Runs LemonLDAP::NG for providers_test.go. It keeps all files in the working directory.
use strict;
use Crypt::OpenSSL::RSA;
use JSON;
use Lemonldap::NG::Portal::Main;
use Lemonldap::NG::Portal::UserDB::Demo;
use URI;

$INC{'GD/SecurityImage.pm'} = __FILE__;    # the portal loads this optional library, but only captchas use it

# The password of a demo account is its name.
sub load_accounts {
    my $exists = open my $groups, '<', 'groups';
    %Lemonldap::NG::Portal::UserDB::Demo::demoAccounts = $exists ? (ada => {uid => 'ada', cn => 'Ada', mail => 'ada@example.com'}) : ();
    %Lemonldap::NG::Portal::UserDB::Demo::demoGroups   = $exists ? map { $_ => ['ada'] } split ' ', scalar <$groups> : ();
}

my $key   = Crypt::OpenSSL::RSA->generate_key(2048);
my $files = {Directory => '.', LockDirectory => '.'};
open my $config, '>', 'lmConf-1.json' or die $!;
print $config encode_json({
    cfgNum => 1, cfgDate => 1, portal => "$ENV{ISSUER}/", domain => URI->new($ENV{ISSUER})->host, key => 'any', authentication => 'Demo', userDB => 'Same',
    globalStorageOptions => $files, persistentStorage => 'Apache::Session::File', persistentStorageOptions => $files,
    localSessionStorageOptions => {cache_root => '.'}, locationRules => {},
    issuerDBOpenIDConnectActivation => 1, oidcServiceMetaDataIssuer => $ENV{ISSUER}, oidcServiceIgnoreScopeForClaims => 1,
    oidcServicePrivateKeySig => $key->get_private_key_string, oidcServicePublicKeySig => $key->get_public_key_x509_string,
    oidcServiceKeyIdSig => 'key',
    oidcRPMetaDataMacros       => {wiki => {verified => '1'}},
    oidcRPMetaDataExportedVars => {wiki => {preferred_username => 'uid', email => 'mail', email_verified => 'verified;bool', groups => 'groups;string;always'}},
    oidcRPMetaDataOptions      => {wiki => {
        oidcRPMetaDataOptionsClientID               => 'wiki',
        oidcRPMetaDataOptionsClientSecret           => 'secret',
        oidcRPMetaDataOptionsRedirectUris           => "$ENV{APP}/auth/callback",
        oidcRPMetaDataOptionsPostLogoutRedirectUris => "$ENV{APP}/auth/logout",
        oidcRPMetaDataOptionsIDTokenSignAlg         => 'RS256',
        oidcRPMetaDataOptionsAccessTokenExpiration  => 6,
        oidcRPMetaDataOptionsRefreshToken           => 1,
        oidcRPMetaDataOptionsAllowOffline           => 1,
        oidcRPMetaDataOptionsBypassConsent          => 1,
        oidcRPMetaDataOptionsLogoutBypassConfirm    => 1,
    }},
});
close $config;

$ENV{LLNG_DEFAULTCONFFILE} = 'lemonldap-ng.ini';
open my $ini, '>', $ENV{LLNG_DEFAULTCONFFILE} or die $!;
print $ini <<'END';
[all]
logLevel = warn
logger = Lemonldap::NG::Common::Logger::Std
[configuration]
type = File
dirName = .
[portal]
templateDir = /usr/share/lemonldap-ng/portal/templates
staticPrefix = /static
languages = en
END
close $ini;

my $portal = Lemonldap::NG::Portal::Main->run({});
sub { load_accounts(); $portal->(@_) };
