using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>The variables that the commands of a systemd unit may reference.</summary>
/// <param name="own">The variables set by the unit and its files, which become the component's environment.</param>
/// <param name="provided">The variables that systemd adds.</param>
internal sealed class UnitVariables(
    IReadOnlyDictionary<string, string> own,
    IReadOnlyDictionary<string, string> provided,
    Action<string> addNote
)
{
    private readonly HashSet<string> _split = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, string> Own => own;

    /// <summary>
    /// Whether the variable's value was split into arguments and copied into the command. If so, changing the variable later does
    /// not change the command.
    /// </summary>
    public bool IsSplit(string name) => _split.Contains(name);

    public bool HasSecret(string name) =>
        own.GetValueOrDefault(name)
            ?.Contains(ComposeInterpolator.Variable(ClusterVariables.Prefix)[..^1], StringComparison.Ordinal) == true;

    /// <summary>Returns the replacement for <c>${NAME}</c>.</summary>
    public string Expand(string name) =>
        own.ContainsKey(name) ? ComposeInterpolator.Variable(name) : provided.GetValueOrDefault(name, "");

    /// <summary>Returns the arguments that replace a standalone <c>$NAME</c>.</summary>
    public IReadOnlyList<string> ExpandToArguments(string name)
    {
        if (!own.TryGetValue(name, out var value))
        {
            return UnitTokenizer.SplitVariableValue(provided.GetValueOrDefault(name) ?? "");
        }

        if (ComposeInterpolator.IsVariable(value))
        {
            addNote(
                $"${name} is a secret, so it is passed as one argument. If it contains several arguments, write them "
                    + "into 'command', using cluster variables"
            );
            return [ComposeInterpolator.Variable(name)];
        }

        _split.Add(name);
        return UnitTokenizer.SplitVariableValue(value);
    }
}
