using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Pryvd.Hosting;

namespace Pryvd.Web;

/// <summary>One entry of http_token_file: the owner's name, the permission, and the hash of the token.</summary>
internal sealed partial record HttpToken(string Name, bool MayOperate, byte[] Hash)
{
    public const int MinTokenLength = 20;
    public const int MaxFileBytes = 1 << 20;

    /// <summary>Reads the token file.</summary>
    /// <exception cref="StartupException">
    /// A line is invalid. The message gives the line number but never the line's content.
    /// </exception>
    public static IReadOnlyList<HttpToken> ReadAll(string path)
    {
        var text = BoundedFile.ReadText(path, MaxFileBytes)
            ?? throw new StartupException($"{path} exceeds the limit of {MaxFileBytes} bytes. {FormatHint}");
        var tokens = text.Split('\n')
            .Select((line, index) => (Text: line.Trim(), Number: index + 1))
            .Where(line => line.Text.Length > 0 && line.Text[0] != '#')
            .Select(line =>
                (
                    Token: Parse(line.Text)
                        ?? throw new StartupException($"Line {line.Number} of {path} is invalid. {FormatHint}"),
                    line.Number
                )
            )
            .ToList();
        RequireUniqueTokens(path, tokens);
        return tokens.Count > 0
            ? [.. tokens.Select(line => line.Token)]
            : throw new StartupException($"{path} has no token. {FormatHint}");
    }

    public bool Matches(byte[] hash) => CryptographicOperations.FixedTimeEquals(Hash, hash);

    public static byte[] HashOf(string token) => SHA256.HashData(Encoding.UTF8.GetBytes(token));

    /// <summary>
    /// Rejects a token that appears more than once, because the token alone determines the caller's name and permission.
    /// </summary>
    private static void RequireUniqueTokens(string path, IEnumerable<(HttpToken Token, int Number)> tokens)
    {
        if (tokens.GroupBy(line => Convert.ToHexString(line.Token.Hash)).FirstOrDefault(same => same.Skip(1).Any()) is { } twice)
        {
            var lines = twice.Select(line => $"line {line.Number} ({line.Token.Name})");
            throw new StartupException(
                $"{path} contains the same token in {string.Join(" and ", lines)}. Each line needs a unique token; generate one with 'openssl rand -hex 20'."
            );
        }
    }

    private static string FormatHint =>
        $"Each line has a name, 'read' or 'operate', and a token of at least {MinTokenLength} characters: 'prometheus "
        + "read TOKEN'. 'openssl rand -hex 20' generates a token.";

    private static HttpToken? Parse(string line) =>
        Line().Match(line) is { Success: true } match
            ? new HttpToken(
                match.Groups["name"].Value,
                match.Groups["role"].Value == "operate",
                HashOf(match.Groups["token"].Value)
            )
            : null;

    [GeneratedRegex(@"^(?<name>[\w.@-]{1,64})\s+(?<role>read|operate)\s+(?<token>\S{20,})$")]
    private static partial Regex Line();
}
