using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Folders;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentApply
{
    public static Verb Create(GlobalOptions globals)
    {
        var verb = new Verb(
            "apply",
            "Apply component files to the cluster; if one is rejected, none is applied",
            "pryvd component apply core.yaml registry.yaml",
            "pryvd component apply core.yaml --yes --timeout 2m",
            "pryvd component apply compose.yaml",
            "pryvd component apply shop.yaml --rehearse",
            "pryvd component apply wiki.yaml --pull"
        );
        return Complete(verb, globals, ComponentArguments.Files(), isUp: false);
    }

    public static Verb Up(GlobalOptions globals)
    {
        var verb = new Verb(
            "up",
            "Build and deploy the compose project in this folder",
            "pryvd up",
            "pryvd up --namespace staging --yes",
            "pryvd up compose.yaml compose.prod.yaml"
        );
        var files = new Argument<string[]>("FILE")
        {
            Description = "A compose file and its override files (COMPOSE_FILE) [default: the file that compose would find]",
            Arity = ArgumentArity.ZeroOrMore,
        };
        return Complete(verb, globals, files, isUp: true);
    }

    private static Verb Complete(Verb verb, GlobalOptions globals, Argument<string[]> files, bool isUp)
    {
        var ifVersion = Flags.IfVersion();
        ifVersion.Description = "Apply only if the project has this version; 0 means that it must not exist";
        var detach = ComponentArguments.Detach();
        var pull = new Option<bool>("--pull")
        {
            Description = "Check the registries for newer versions of the images in the files, and show which have changed",
        };
        var noBuild = ComponentArguments.NoBuild();
        var rehearsal = new RehearsalOptions();
        var (allowances, prefer) = (new DeployConsent.Options(), ConflictChoice.Option());
        var verbose = new Option<bool>("--verbose")
        {
            Description =
                "Show every setting and decision for a compose project, all build output, and the progress of each service",
        };
        verb.Add(files);
        Option[] options =
        [
            ifVersion,
            pull,
            noBuild,
            prefer,
            rehearsal.Rehearse,
            rehearsal.Keep,
            rehearsal.NoIsolation,
            detach,
            verbose,
            .. allowances.All,
        ];
        Array.ForEach(options, verb.Add);
        var envFiles = Compose.ComposeNoun.Repeated("--env-file", "FILE", "Read variables from this file instead of .env");
        var commit = new Option<string>("--commit") { Description = "The git commit, for the history", Hidden = true };
        if (isUp)
        {
            verb.Add(commit);
            verb.Add(envFiles);
        }

        return verb.WithAction(globals, async call =>
        {
            var (rehearse, consent) = (rehearsal.Read(call), allowances.Read(call));
            var named = call.Optional(files!) ?? [];
            var selection = isUp
                ? new ComposeSelection { Files = named, EnvFiles = call.Value(envFiles) ?? [] }.Resolve(
                    Directory.GetCurrentDirectory(),
                    call.Terminal.Environment
                )
                : null;
            var paths = selection?.Files ?? named;
            if (
                isUp
                && named.FirstOrDefault(name =>
                    name != "-" && !Path.Exists(name) && Model.Names.IsName(name) && !Path.HasExtension(name)
                )
                    is { } service
            )
            {
                throw CliException.Failed(
                    $"There is no file {service}.",
                    $"'pryvd up' deploys all services; 'pryvd compose up -d {service}' deploys one"
                );
            }

            var needsYes = rehearse is null && !consent.Yes && !call.Terminal.CanPrompt;
            var loaded = await ComponentFiles.Read(
                call,
                paths,
                call.Value(pull),
                isBuilt: !call.Value(noBuild),
                needsYes,
                call.Value(verbose),
                selection,
                new ConflictChoice(call.Value(prefer)),
                mayClosePorts: consent.ClosePorts || (!consent.Yes && call.Terminal.CanPrompt)
            );
            if (loaded.Secrets.Project is { } project)
            {
                await project.ConfirmAsync(call, consent, project.Imported.Services);
            }

            if (rehearse is not null)
            {
                await new CloneFlow(call, consent.Yes).RehearseAsync(loaded, rehearse, call.Value(detach));
                return;
            }

            await new ApplyFlow(call, loaded)
            {
                IsVerbose = call.Value(verbose),
                RequiresData = !consent.WithoutData,
                AsksAfterHalt = !consent.Yes,
                MayChangeMajor = consent.PostgresMajor,
                Commit = call.Value(commit) ?? "",
                Start =
                    isUp || loaded.Secrets.Project?.Imported.Details.Any(service => service.IsScaledToZero) == true
                        ? await StartOfAsync(call, loaded.Secrets, isUp)
                        : null,
            }.Run(consent.Yes, call.Value(detach), call.Value(ifVersion));
        });
    }

    private static async Task<ServiceStart?> StartOfAsync(Call call, ProjectSecrets secrets, bool startsServices)
    {
        if (secrets.Project?.Imported is not { } project)
        {
            return null;
        }

        var before = await new ProjectServices(call, secrets.Component).FindAsync();
        var unscaled = project.Details.Where(service => service.IsScaledToZero).Select(service => service.Name).ToList();
        return new ServiceStart(
            call,
            secrets.Component,
            before?.Component,
            [.. startsServices || before is null ? project.Services.Except(unscaled) : []]
        )
        {
            Created = unscaled,
            IsPartial = unscaled.Count > 0,
            RunsAgain = name => project.Details.Any(service => service.Name == name && service.IsServer),
            Servers =
            [
                .. project
                    .Details.Where(service => startsServices && service.HasPorts && !service.IsScaledToZero)
                    .Select(service => service.Name),
            ],
        };
    }
}
