using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Operations;

namespace Pryvd.Cli.Verbs;

internal static class DataCopyVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var project = ComponentArguments.Name();
        var to = new Option<string>("--to")
        {
            Description = "The namespace in which the project of the same name gets the data",
            HelpName = "NAMESPACE",
            Required = true,
        };
        var at = PastTime.Option("Copy the data of an earlier time, such as '1 hour ago' [default: the newest data]");
        var (detach, yes) = (JobStart.Detach(), Flags.Yes());
        var withPersonalData = new Option<bool>("--with-personal-data")
        {
            Description = "Copy data that no 'anonymize' hook covers",
        };
        var verb = new Verb(
            "copy",
            "Replace the data of a project in a namespace, such as staging, with the data of production",
            "pryvd data copy shop --to staging",
            "pryvd data copy shop --to pr-17 --at '1 hour ago'"
        )
        {
            project,
            to,
            at,
            withPersonalData,
            detach,
            yes,
        };
        return verb.WithAction(globals, async call =>
        {
            var request = new NamespaceCopyRequest { Component = call.Value(project), Namespace = call.Value(to)! };
            if (call.Value(at) is { } time)
            {
                request.AtMs = PastTime.Parse(time, call.Terminal.Clock.GetUtcNow(), call.Terminal.Zone).ToUnixTimeMilliseconds();
            }

            var plan = await PlanAsync(call, request);
            var target = NamespaceName.Qualify(request.Namespace, NamespaceName.Local(request.Component));
            if (!call.Value(withPersonalData))
            {
                await RequireAnonymizedAsync(call, plan, target);
            }

            await ConfirmAsync(call, plan, target, call.Value(yes));
            request.Sources.Add(plan.Copies.Select(RestorePlanner.SourceOf));
            var reply = await call.Write(
                (id, options) =>
                    call.Daemon.Data.CreateNamespaceCopyAsync(new NamespaceCopyRequest(request) { RequestId = id }, options)
            );

            // The jobs of a project succeed or fail together.
            foreach (var (job, source) in reply.Jobs.Zip(reply.Sources))
            {
                var started = new WriteReply { Index = reply.Index, Versions = { job } };
                await JobStart.FollowAsync(call, started, call.Value(detach), $"copies {source.Instance} to {request.Namespace}");
            }

            return ExitCode.Done;
        });
    }

    private static async Task<RestorePlan> PlanAsync(Call call, NamespaceCopyRequest request)
    {
        var plan = await call.Once(options => call.Daemon.Data.PlanNamespaceCopyAsync(request, options), Call.DefaultLongTimeout);
        plan.Warnings.ToList().ForEach(warning => Report.Note(call.Terminal, warning.Message));
        return plan.Obstacles.FirstOrDefault() switch
        {
            null => plan,
            { Code: RestoreCodes.DifferentMoments } obstacle => throw new CliException(
                ExitCode.Conflict,
                $"Nothing was copied. {obstacle.Message}",
                "omit --at for the newest moment"
            ),
            var obstacle => throw new CliException(
                ExitCode.NotFound,
                obstacle.Message,
                request.HasAtMs
                    ? $"'{Suggestion.DataList.For(request.Component)}' shows all copies"
                    : $"files and a replicated database are of one moment only in a backup; run '{Suggestion.BackupCreate.For(request.Component)}'"
            ),
        };
    }

    private static async Task RequireAnonymizedAsync(Call call, RestorePlan plan, string target)
    {
        var spec = SpecJson.Read((await ComponentChange.Get(call, target)).SpecJson).WithAllParts();
        var isPartial = plan.Warnings.Any(warning => warning is { Code: RestoreCodes.NotAnonymized, Instance: not "" });
        if (isPartial || !spec.Hooks.ContainsKey(HookNames.Anonymize))
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was copied, because {target} would get personal data and passwords that no '{HookNames.Anonymize}' hook removes.",
                "give its database that hook, or add --with-personal-data"
            );
        }
    }

    private static async Task ConfirmAsync(Call call, RestorePlan plan, string target, bool yes)
    {
        var sources = plan.Copies.Select(copy =>
            copy.Id == DataSource.LiveId ? $"the current data of {copy.Instance}" : new CopyListing(call).Describe(copy)
        );
        var effect = Visible.Sanitize($"The data of {target} is replaced with {string.Join(" and ", sources)}.");
        await Question.Confirm(call, yes, $"{effect}\nThe replaced data is kept for a day.");
        if (yes)
        {
            Report.Note(call.Terminal, effect);
        }
    }
}
