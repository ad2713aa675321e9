using System.CommandLine;
using System.Globalization;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Rows;
using Component = Pryv.V1.Component;

namespace Pryvd.Cli.Verbs;

internal static class ComponentScale
{
    public static Verb Create(GlobalOptions globals)
    {
        var target = new Argument<string>("COMPONENT=COUNT")
        {
            Description = "The component and its number of instances; or a part and its number of processes (wiki/worker=3)",
        };
        target.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var text }] && !TryRead(text, out _, out _))
            {
                result.AddError($"'{text}' is not COMPONENT=COUNT, such as core=3.");
            }
        });
        var detach = ComponentArguments.Detach();
        var yes = Flags.Yes();
        var moveUsers = new Option<bool>("--move-users")
        {
            Description = "First move the users of the instances that are removed",
        };
        return new Verb(
            "scale",
            "Set the number of instances of a component; the next apply resets the number to the count in the file",
            "pryvd component scale core=3",
            "pryvd component scale wiki/worker=3"
        )
        {
            target,
            moveUsers,
            detach,
            yes,
        }.WithAction(globals, async call =>
        {
            _ = TryRead(call.Value(target), out var scaled, out var count);

            // The target may be a whole component or one of its services. An instance id is invalid, but is sent anyway so that
            // the daemon rejects it with a helpful message.
            var isPart = scaled.Contains('/', StringComparison.Ordinal) && !InstanceId.TryParse(scaled, out _);
            var name = isPart ? scaled.Split('/')[0] : scaled;
            var spec = isPart ? null : SpecOf(await ComponentChange.Get(call, name));
            if (spec is not null && EmptyDataWarning(spec, count) is { } what)
            {
                await ComponentChange.Announce(call, call.Value(yes), what);
            }

            if (count < spec?.Count)
            {
                await new UserEvacuation(call, name).OfferAsync(count, call.Value(moveUsers), asks: !call.Value(yes));
            }

            var reply = await call.Write(
                (id, options) =>
                    call.Daemon.Components.ScaleComponentAsync(
                        new ScaleComponentRequest
                        {
                            RequestId = id,
                            Name = scaled,
                            Count = count,
                        },
                        options
                    )
            );
            var found = call.Value(detach)
                ? []
                : await new HealthyWait(call) { MinHealthyTime = isPart ? ApplyFlow.ReportDelay : TimeSpan.Zero }.Run(
                    new Dictionary<string, long> { [name] = reply.Versions[0] }
                );
            var isRunning = found.Any(component => !component.Stopped);
            var health = isRunning ? "all are healthy" : "none is running, because the component is stopped";
            var how = call.Value(detach) ? $"'{Suggestion.Show.For(name)}' shows the progress" : health;
            call.Output.Print(
                ApplyFlow.ToJson(reply, isRunning),
                $"{scaled} has {count} {(isPart ? "program" : "instance")}{(count == 1 ? "" : "s")} now; {how}."
            );
        });
    }

    /// <summary>
    /// Parses the component's spec. Returns null if the cluster runs a newer release whose specs this CLI cannot read.
    /// </summary>
    private static ComponentSpec? SpecOf(Component? component)
    {
        try
        {
            return component is { SpecJson.Length: > 0 } ? SpecJson.Read(component.SpecJson) : null;
        }
        catch (RowDamageException)
        {
            return null;
        }
    }

    /// <summary>
    /// Builds a warning that new instances start with empty data, so that a second database is not mistaken for a replica of the
    /// first.
    /// </summary>
    /// <returns>
    /// The warning, or null if no new instance stores data or the cluster will reject the instance count anyway.
    /// </returns>
    private static string? EmptyDataWarning(ComponentSpec spec, int count)
    {
        if (!spec.KeepsData || count <= spec.Count || count > ComponentSpec.MaxCount || spec.Count == 0)
        {
            return null;
        }

        var (isOne, parts) = (
            count == spec.Count + 1,
            spec.Parts.Where(part => part.Folders.Count > 0).Select(part => part.Name).ToList()
        );
        return $"{spec.Name}/{spec.Count}{(isOne ? " gets" : $" to {spec.Name}/{count - 1} get")} none of the data of "
            + $"{spec.Name}/0: {(isOne ? "it starts" : "each starts")} with an empty "
            + $"folder{(parts.Count == 0 ? "" : $", and {string.Join(", ", parts)} of its own")}, or continues with its own "
            + "earlier data if it existed before. For copies of the same data, set 'replicas' in the component file. For a "
            + "stateless component, set 'home: anywhere'.";
    }

    private static bool TryRead(string text, out string name, out int count)
    {
        var equals = text.LastIndexOf('=');
        name = text[..Math.Max(0, equals)];
        return int.TryParse(text.AsSpan(equals + 1), NumberStyles.None, CultureInfo.InvariantCulture, out count)
            && name.Length > 0;
    }
}
