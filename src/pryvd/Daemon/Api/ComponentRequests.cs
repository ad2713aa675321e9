using System.Security.Cryptography;
using Google.Protobuf;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Specs;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Api;

/// <summary>Parses and validates component requests before they are sent to the leader.</summary>
internal static class ComponentRequests
{
    private const int PasswordLength = 48;

    /// <summary>Returns a new replication password, not yet sealed, for each project that needs one.</summary>
    public static IEnumerable<VarWrite> NewPasswords(ClusterState state, IEnumerable<ComponentSpec> specs) =>
        from spec in specs
        let scope = VarScope.ForComponent(spec.Name)
        where spec.HasDatabases && state.Vars.Find(new VarName(scope, PostgresReplicas.PasswordKey)) is null
        select new VarWrite
        {
            Scope = $"{scope}",
            Key = PostgresReplicas.PasswordKey,
            Json = ByteString.CopyFromUtf8($"\"{RandomNumberGenerator.GetHexString(PasswordLength)}\""),
            IfVersion = 0,
        };

    /// <summary>Compares each spec with the current spec in the cluster, and returns the diffs in input order.</summary>
    public static IReadOnlyList<SpecDiff> Diffs(ClusterState state, IEnumerable<ComponentSpec> specs) =>
        [.. specs.Select(spec => SpecDiff.Create(state.Running.Components.GetValueOrDefault(spec.Name), spec))];

    public static PutComponent Put(ClusterState state, ApplyComponentsRequest request, IReadOnlyList<ComponentSpec> specs)
    {
        if (request.Commit.Length > 0 && !Names.IsHex(request.Commit, 40, 64))
        {
            throw Errors.Invalid("The commit must be the full hash of a git commit.");
        }

        var command = new PutComponent
        {
            Writes =
            {
                specs.Select(spec => new ComponentWrite
                {
                    Name = spec.Name,
                    SpecJson = SpecJson.Write(spec),
                    Returns = request.Former is { RenewsProtection: false },
                    Commit = request.Commit,
                }),
            },
        };
        if (request.Former is { WithData: true } previous)
        {
            command.Writes[0].DataOfVersion = previous.Version;
        }

        if (request.HasIfVersion)
        {
            if (specs.Count != 1)
            {
                throw Errors.Invalid(
                    $"if_version applies to a single component, but the files contain {specs.Count}; apply them one at a time."
                );
            }

            command.Writes[0].IfVersion = request.IfVersion;
        }
        else if (request.SeenVersions.Count == specs.Count)
        {
            AddVersionChecks(state, command, request.SeenVersions);
        }

        return command;
    }

    /// <summary>
    /// Adds the expected current version of each changed component to the command, so that concurrent changes are detected. An
    /// unchanged spec needs no such check, because it cannot conflict with another change.
    /// </summary>
    private static void AddVersionChecks(ClusterState state, PutComponent command, IReadOnlyList<long> versions)
    {
        for (var i = 0; i < versions.Count; i++)
        {
            if (state.Running.Components.GetValueOrDefault(command.Writes[i].Name)?.SpecJson != command.Writes[i].SpecJson)
            {
                command.Writes[i].IfVersion = versions[i];
            }
        }
    }

    public static ChangeComponent Change(ChangeComponentRequest request)
    {
        if (request.Change == "trigger")
        {
            return Trigger(request.Target);
        }

        var isInstance = InstanceId.TryParse(request.Target, out var instance);
        if (!isInstance && ServiceChangeOf(request) is { } parts)
        {
            return new ChangeComponent { Name = parts.Component, Parts = parts };
        }

        var command = new ChangeComponent { Name = isInstance ? instance.Component : RequestNames.Component(request.Target) };
        command.Force = request is { Force: true, Change: "resume" or "restart_in_turn" };
        switch (request.Change, isInstance)
        {
            case ("stop" or "start", false):
                command.Stopped = request.Change == "stop";
                break;
            case ("pause" or "resume", false):
                command.Paused = request.Change == "pause";
                break;
            case ("promote", false):
                command.Promote = true;
                break;
            case ("restart", false):
                command.RestartAll = true;
                break;
            case ("restart_in_turn", false):
                command.RestartInTurn = true;
                break;
            case ("restart", true):
                command.Restart.Add(instance.Number);
                break;
            case ("stop" or "start", true):
                throw Errors.Invalid(
                    $"Only a whole component can be stopped or started. To stop only {request.Target}, lower the "
                        + "instance count or drain its node."
                );
            case ("pause" or "resume" or "promote", true):
                throw Errors.Invalid($"An update applies to all instances of a component; specify {instance.Component} instead.");
            default:
                throw Errors.Invalid(
                    $"'{Clip.To(request.Change, 32)}' is not a valid change; use stop, start, restart, restart_in_turn, pause, resume, promote or trigger."
                );
        }

        return command;
    }

    public static ChangeParts ToCommand(string project, ServiceChange change) =>
        new()
        {
            Component = RequestNames.Component(project),
            Stop = { change.Stop },
            Start = { change.Start },
            Activate = change.Activate,
        };

    private static ChangeParts? ServiceChangeOf(ChangeComponentRequest request) =>
        (request.Change, request.Target.Split('/')) switch
        {
            ("services", [var project]) => ToCommand(project, request.Services ?? new ServiceChange()),
            ("stop", [var project, var service]) => ToCommand(project, new ServiceChange { Stop = { service } }),
            ("start", [var project, var service]) => ToCommand(
                project,
                new ServiceChange { Start = { service }, Activate = true }
            ),
            _ => null,
        };

    private static ChangeComponent Trigger(string target)
    {
        var full = target.Split('/') is [var project, var service] ? $"{project}/0/{service}" : target;
        return InstanceId.TryParseWithPart(full, out var id) && id.Part.Length > 0
            ? new ChangeComponent
            {
                Name = id.Component,
                RunPart = new RunPart { Ordinal = id.Number, Part = id.Part },
            }
            : throw Errors.Invalid($"'{Clip.To(target, Names.MaxName)}' is not a service, such as shop/cron.");
    }

    /// <summary>Returns the component's spec with a new number of instances or processes.</summary>
    /// <param name="part">
    /// The name of the program (part) whose number of processes per instance is set. Empty to set the component's number of
    /// instances instead.
    /// </param>
    public static ComponentSpec Scaled(Component component, string part, int count)
    {
        if (part.Length > 0 && component.Spec.Parts.All(other => other.Name != part))
        {
            var knownParts =
                component.Spec.Parts.Count > 0
                    ? $"; its services are {string.Join(", ", component.Spec.Parts.Select(other => other.Name))}"
                    : "";
            throw Errors.NotFound($"{component.Name} has no service " + $"'{Clip.To(part, Names.MaxName)}'{knownParts}.");
        }

        var spec = ScaledCounts.With(component.Spec, part, count);
        return SpecRules.Validate(spec) is [var error, ..]
            ? throw Errors.Invalid(
                $"{component.Name}{(part.Length > 0 ? $"/{part}" : "")} cannot have {count} {(part.Length > 0 ? "programs" : "instances")}: {error.Message}."
            )
            : spec;
    }

    /// <summary>Parses the target of a scale request: a component, or one of its programs, such as wiki/worker.</summary>
    public static (string Component, string Part) Scaled(string name) =>
        name.Split('/') is [var component, var part] && !InstanceId.TryParse(name, out _)
            ? (RequestNames.Component(component), part)
            : (RequestNames.Component(name), "");

    public static DeleteComponent Delete(DeleteComponentRequest request)
    {
        var command = new DeleteComponent
        {
            Name = RequestNames.Component(request.Name),
            Data = request.Data,
            KeepsCopies = request.KeepsCopies,
        };
        if (
            request.Data.Length > 0
            && (!ComponentEnumNames.TryParse<DataRetention>(request.Data, out var data) || data == DataRetention.Stays)
        )
        {
            throw Errors.Invalid(
                $"'{Clip.To(request.Data, 32)}' is not a valid value for 'data'; use expires or purged, or leave the "
                    + "field empty to keep the data."
            );
        }

        if (request.HasIfVersion)
        {
            command.IfVersion = request.IfVersion;
        }

        return command;
    }
}
