using System.CommandLine;
using Pryv.V1;

namespace Pryvd.Cli.Client;

/// <summary>The options with which <c>component apply</c> tries an update on a clone instead of making it.</summary>
internal sealed class RehearsalOptions
{
    public Option<bool> Rehearse { get; } =
        new("--rehearse") { Description = "Change nothing; try the update on an isolated clone with the current data" };

    public Option<bool> Keep { get; } =
        new("--keep-clone") { Description = "With --rehearse: do not delete the clone afterwards" };

    public Option<bool> NoIsolation { get; } = CloneFlow.NoIsolation();

    /// <summary>Returns the options as a request without a component, or null for an ordinary apply.</summary>
    /// <exception cref="CliException">An option was given without --rehearse.</exception>
    public CreateCloneRequest? Read(Call call)
    {
        if (call.Value(Rehearse))
        {
            return new CreateCloneRequest { Keep = call.Value(Keep), NoIsolation = call.Value(NoIsolation) };
        }

        return call.Value(Keep) || call.Value(NoIsolation)
            ? throw CliException.Usage($"{Keep.Name} and {NoIsolation.Name} need {Rehearse.Name}. Nothing was changed.")
            : null;
    }
}
