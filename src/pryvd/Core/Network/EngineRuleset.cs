using System.Text;
using System.Text.RegularExpressions;

namespace Pryvd.Network;

/// <summary>Reads the rules of Docker and Podman in the output of <c>iptables-save</c>, and writes the script that restores them.</summary>
internal static partial class EngineRuleset
{
    /// <summary>Each table is committed alone, so the filters must be back before a port is published again.</summary>
    private static readonly string[] Tables = ["raw", "mangle", "filter", "nat"];

    /// <summary>Whether the engine translates addresses, which its containers need for published ports and outgoing connections.</summary>
    public static bool HasTranslations(string saved) => LinesOf(saved, "nat").Any(IsEngineRule);

    /// <summary>
    /// Returns the input for <c>iptables-restore --noflush</c>. A chain that has rules again is left as it is, apart from the
    /// kernel's own chains. There the engine's rules go first, as the engine puts them.
    /// </summary>
    public static string Restoration(string saved, string current)
    {
        var script = new StringBuilder();
        foreach (var table in Tables)
        {
            var (before, now) = (LinesOf(saved, table), LinesOf(current, table));
            var chains = before.Where(line => line.StartsWith(':')).Select(line => line[1..].Split(' ')[0]);
            var missing = chains
                .Where(chain => EngineName().IsMatch(chain) && !now.Exists(line => IsRuleOf(line, chain)))
                .ToList();
            var inner = before.Where(line => missing.Exists(chain => IsRuleOf(line, chain)));
            var entries = before.Where(line => KernelChain().IsMatch(line) && IsEngineRule(line) && !now.Contains(line));
            List<string> lines =
            [
                .. missing.Select(chain => $":{chain} - [0:0]"),
                .. inner,
                .. entries.Reverse().Select(line => $"-I{line[2..]}"),
            ];
            if (lines.Count > 0)
            {
                script.Append('*').Append(table).Append('\n').AppendJoin('\n', lines).Append("\nCOMMIT\n");
            }
        }

        return script.ToString();
    }

    private static List<string> LinesOf(string saved, string table) =>
        [.. saved.Split('\n').SkipWhile(line => line != $"*{table}").Skip(1).TakeWhile(line => line != "COMMIT")];

    private static bool IsRuleOf(string line, string chain) => line.StartsWith($"-A {chain} ", StringComparison.Ordinal);

    private static bool IsEngineRule(string line) =>
        line.StartsWith("-A ", StringComparison.Ordinal) && (EngineName().IsMatch(line) || EngineBridge().IsMatch(line));

    [GeneratedRegex("(^|^-A | -[jg] )(DOCKER|NETAVARK|CNI-)")]
    private static partial Regex EngineName();

    [GeneratedRegex(@" -[io] (docker\d|br-[0-9a-f]{12}|pryvd[nc])")]
    private static partial Regex EngineBridge();

    [GeneratedRegex("^-A (PREROUTING|INPUT|FORWARD|OUTPUT|POSTROUTING) ")]
    private static partial Regex KernelChain();
}
