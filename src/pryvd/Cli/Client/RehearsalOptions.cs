using System.CommandLine;
using Pryv.V1;

namespace Pryvd.Cli.Client;

/// <summary>
/// The options that make <c>component apply</c> test an update on a clone of the component, without changing the real component.
/// </summary>
internal sealed class RehearsalOptions
{
    public Option<bool> Rehearse { get; } =
        new("--rehearse")
        {
            Description = "Test the update on an isolated clone with the current data, without changing the project",
        };

    public Option<bool> Keep { get; } =
        new("--keep-clone") { Description = "With --rehearse: do not delete the clone afterwards" };

    public Option<bool> NoIsolation { get; } = CloneFlow.NoIsolation();

    /// <summary>
    /// Builds the clone request from the options, leaving the component field empty. Returns null if --rehearse was not given.
    /// </summary>
    /// <exception cref="CliException">An option that requires --rehearse was given without it.</exception>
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
