using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>The variables that the commands of a unit may reference.</summary>
/// <param name="own">The variables set by the unit and its files, which become the component's environment.</param>
/// <param name="given">The variables that systemd adds.</param>
internal sealed class UnitVariables(IReadOnlyDictionary<string, string> own, IReadOnlyDictionary<string, string> given, Action<string> note)
{
    private readonly HashSet<string> _split = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, string> Own => own;

    /// <summary>
    /// Whether the variable's value was copied into the command, so that changing the variable does not change the command.
    /// </summary>
    public bool IsSplit(string name) => _split.Contains(name);

    public bool HasSecret(string name) => own.GetValueOrDefault(name)?.Contains(Texts.Variable(ClusterVariables.Prefix)[..^1], StringComparison.Ordinal) == true;

    /// <summary>Returns the replacement for <c>${NAME}</c>.</summary>
    public string Of(string name) => own.ContainsKey(name) ? Texts.Variable(name) : given.GetValueOrDefault(name, "");

    /// <summary>Returns the arguments that replace a standalone <c>$NAME</c>.</summary>
    public IReadOnlyList<string> WordsOf(string name)
    {
        if (!own.TryGetValue(name, out var value))
        {
            return UnitWords.OfValue(given.GetValueOrDefault(name) ?? "");
        }

        if (Texts.IsVariable(value))
        {
            note($"${name} is a secret, so it is passed as one argument; if it contains several, write them into 'command', using cluster variables");
            return [Texts.Variable(name)];
        }

        _split.Add(name);
        return UnitWords.OfValue(value);
    }
}
