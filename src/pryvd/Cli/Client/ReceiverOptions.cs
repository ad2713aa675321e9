using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Receivers;

namespace Pryvd.Cli.Client;

/// <summary>Turns a mail address or the URL of a webhook into the setting of a receiver.</summary>
internal sealed class ReceiverOptions
{
    public const string AddressDescription =
        "A mail address, or the URL of a webhook, such as one of Slack, Discord or ntfy; @FILE reads it from a file";

    public Option<string> Server { get; } = new("--smtp") { Description = "The mail server", HelpName = "HOST[:PORT]" };

    public Option<string> User { get; } =
        new("--smtp-user") { Description = "The user with which to log in to the mail server", HelpName = "LOGIN" };

    public Option<string> PasswordFile { get; } =
        new("--smtp-password-file")
        {
            Description = "File with the password of that user; - for standard input",
            HelpName = "FILE",
        };

    public bool HasMailOptions(Call call) => (call.Value(Server) ?? call.Value(User) ?? call.Value(PasswordFile)) is not null;

    /// <summary>Returns the type of the receiver and its validated setting.</summary>
    public async Task<(string Type, string Json)> ReadAsync(Call call, string address)
    {
        if (address.StartsWith('@'))
        {
            address = await BoundedText.Secret(address[1..], "address", call.Terminal, call.Stop);
        }

        var type = TypeOf(address);
        var setting = new JsonObject { [type] = address };
        if (type == "mail")
        {
            await AddMailServerAsync(call, setting);
        }
        else if (HasMailOptions(call))
        {
            throw CliException.Usage("The options for a mail server need a mail address, not a URL.");
        }

        var json = setting.ToJsonString();
        return ReceiverJson.Validate(json) is { } error ? throw CliException.Usage($"The receiver {error}.") : (type, json);
    }

    private static string TypeOf(string address)
    {
        if (Uri.TryCreate(address, UriKind.Absolute, out var url) && url.Scheme is "http" or "https")
        {
            return url.Host switch
            {
                "hooks.slack.com" => "slack",
                "discord.com" or "discordapp.com" => "discord",
                "ntfy.sh" => "ntfy",
                _ => "http",
            };
        }

        return address.Contains('@', StringComparison.Ordinal) && !address.Contains(':', StringComparison.Ordinal)
            ? "mail"
            : throw CliException.Usage("A receiver needs a mail address, or a URL that begins with http:// or https://.");
    }

    private async Task AddMailServerAsync(Call call, JsonObject setting)
    {
        setting["server"] = call.Value(Server)
            ?? throw CliException.Usage("Mail needs a server.", "name it with --smtp smtp.example.com");
        var (user, passwordFile) = (call.Value(User), call.Value(PasswordFile));
        if (user is not null && passwordFile is not null)
        {
            setting["user"] = user;
            setting["password"] = await BoundedText.Secret(passwordFile, "password", call.Terminal, call.Stop);
        }
        else if ((user ?? passwordFile) is not null)
        {
            throw CliException.Usage("Give both --smtp-user and --smtp-password-file, or neither.");
        }
    }
}
