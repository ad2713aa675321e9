using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Specs.Compose;

public sealed class SecretFilesTests
{
    [Theory]
    [InlineData("LocalSettings.php", "$wgDBpassword = \"hunter\";")]
    [InlineData("wp-config.php", "define( 'DB_PASSWORD', 'hunter' );")]
    [InlineData("wp-config.php", "define('NONCE_SALT', '$x7#k!p0 q');\ndefine('AUTH_KEY', '!x7#k!p0aaq');")]
    [InlineData("config.xml", "<db><password>hunter</password></db>")]
    [InlineData("web.config", "<add key=\"DbPassword\" value=\"hunter\"/>")]
    [InlineData("site.xml", "<name>db.password</name>\n  <value>hunter</value>")]
    [InlineData("settings.py", "SECRET_KEY = (\n    'hunter'\n)")]
    [InlineData("config.yaml", "password: >-\n  hunter")]
    [InlineData("sys.config", "[{default_pass, <<\"hunter\">>}].")]
    [InlineData("msmtprc", "user ana\npassword hunter")]
    [InlineData("init.sql", "create user ana identified by 'hunter';")]
    [InlineData(".pgpass", "db:5432:shop:ana:hunter")]
    [InlineData("users", "ana:$2y$05$abcdefghijklmnopqrstuv")]
    [InlineData("app.lua", "local k = '5be1c0a47d9e33f86a2b7c41d0e98f12'")]
    public void A_file_with_a_secret_is_recognised_in_any_syntax(string path, string text) =>
        Assert.True(SecretFiles.MayHoldSecret(path, text));

    [Theory]
    [InlineData("server_tokens off;\nproxy_pass http://web;\nfastcgi_pass php:9000;\nssl_certificate_key /etc/a.key;")]
    [InlineData("password_encryption = scram-sha-256")]
    [InlineData("password: ${DB_PASSWORD}")]
    [InlineData("<p>Enter your password here.</p>")]
    public void Other_files_stay_readable(string text) => Assert.False(SecretFiles.MayHoldSecret("app.conf", text));
}
