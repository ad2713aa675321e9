using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Rpc;

namespace Pryvd.Cli.Verbs;

internal static class AccessGrant
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = new Argument<string>("NAME") { Description = "The person or job, as events and the audit log will show it" };
        var role = Flags.OneOf(
            "--role",
            "Rights in the cluster, or only in --namespace or --project [default: view]",
            "view",
            "deploy",
            "admin"
        );
        var projects = new Option<string[]>("--project")
        {
            Description = "Limit the credential to this project; may be repeated",
            HelpName = "NAME",
        };
        var ttl = Flags.Duration("--ttl", "How long the credential is valid, for example 8h or 365d [default: 90d]");
        var replace = new Option<bool>("--replace") { Description = "Revoke an existing credential with this name" };
        return new Verb(
            "grant",
            "Create a credential and print it once",
            "pryvd access grant ana --role admin",
            "pryvd access grant ann --role deploy --namespace staging",
            "pryvd access grant ci --role deploy --project shop --ttl 365d"
        )
        {
            name,
            role,
            projects,
            ttl,
            replace,
        }.WithAction(globals, async call =>
        {
            var credential = Credential.Generate();
            var request = new CreateGrantRequest
            {
                Name = call.Value(name),
                Role = call.Value(role) ?? "view",
                Namespace = call.NamespacePattern ?? "",
                Projects = { call.Value(projects) ?? [] },
                TtlSeconds = call.Value(ttl) is { } lifetime ? Math.Max(1, (long)lifetime.TotalSeconds) : 0,
                Replace = call.Value(replace),
                KeyHash = credential.KeyHash(),
                ProofKey = credential.ProofKey,
            };
            var reply = await call.Write(request, options => call.Daemon.Grants.CreateGrantAsync(request, options));
            var grant = reply.Grant;
            if (request.Projects.Count > 0 && grant.Projects.Count == 0)
            {
                throw new CliException(
                    ExitCode.Conflict,
                    "This node's pryvd cannot limit a credential to a project, so the credential is not shown.",
                    "upgrade all nodes, and run the command again with --replace"
                );
            }

            var json = AccessList.ToJson(grant);
            json["credential"] = credential.Reveal();
            call.Output.Print(json, credential.Reveal());
            Report.Note(
                call.Terminal,
                $"{grant.Name} has the role {grant.Role} ({AccessList.ScopeOf(grant)}) until {call.Output.Time(grant.ExpiresMs)}. "
                    + "The credential is not shown again. Its holder runs "
                    + $"'pryvd context add NAME {call.Daemon.Host ?? "NODE"} --credential-file FILE'."
            );
            reply.Notes.ToList().ForEach(note => Report.Note(call.Terminal, note));
        });
    }
}
