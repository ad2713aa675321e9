using Pryvd.Cli.Formatting;
using Pryvd.Rpc;

namespace Pryvd.Cli.Contexts;

/// <summary>Reads a credential, and the variables with which a CI job reaches a cluster without a saved context.</summary>
internal static class CredentialInput
{
    public const string Variable = "PRYVD_CREDENTIAL";
    public const string AddressVariable = "PRYVD_ADDRESS";

    private static string? _piped;

    /// <summary>The value - stands for a line of standard input, which a compose file cannot read as a variable.</summary>
    public static Credential Read(Terminal terminal)
    {
        if (terminal.Environment(Variable) != "-")
        {
            return Parse(terminal.Environment(Variable), Variable);
        }

        using var reader = new StreamReader(terminal.In, leaveOpen: true);
        return Parse(_piped ??= reader.ReadLine(), "standard input");
    }

    /// <param name="source">Where the text came from. The error never contains the text itself.</param>
    public static Credential Parse(string? text, string source) =>
        Credential.Parse(text?.Trim() ?? "")
        ?? throw CliException.Usage(
            $"There is no valid credential in {source}.",
            "use the line that 'pryvd access grant' printed; it starts with pryvd_access_"
        );

    /// <summary>Returns the nodes in the environment, or none if neither variable is set.</summary>
    public static IReadOnlyList<ContextAddress> Addresses(Terminal terminal)
    {
        var hosts = (terminal.Environment(AddressVariable) ?? "").Split([',', ' '], StringSplitOptions.RemoveEmptyEntries);

        // Falling back to the current context would run the command with other rights, perhaps in another cluster.
        return hosts.Length == 0 && terminal.Environment(Variable) is { Length: > 0 }
            ? throw CliException.Usage($"{Variable} is set, but {AddressVariable} is not.", "set it to the host name of a node")
            : [.. hosts.Select(ParseAddress)];
    }

    private static ContextAddress ParseAddress(string text) =>
        ContextAddress.ParseDirect(text)
        ?? throw CliException.Usage($"'{Visible.Sanitize(text)}' in {AddressVariable} is not valid; use HOST[:PORT].");
}
