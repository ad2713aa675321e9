using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class TokenCreate
{
    private static readonly TimeSpan DefaultTtl = TimeSpan.FromHours(24);

    public static Verb Create(GlobalOptions globals)
    {
        var ttl = Flags.Duration("--ttl", "How long the token is valid, for example 30m, 24h or 7d [default: 24h]");
        var role = Flags.OneOf("--role", "Role of the joining node [default: auto]", "auto", "voter", "observer", "witness");
        ttl.Validators.Add(result => ValidateTtl(result));
        var count = new System.CommandLine.Option<int?>("--count")
        {
            Description = "How many nodes may join with the token, such as the machines of an auto-scaling group [default: 1]",
            HelpName = "N",
        };
        return new Verb(
            "create",
            "Create a token that lets a node join",
            "pryvd token create",
            "pryvd token create --count 50 --ttl 30d --role observer",
            "pryvd token create --ttl 1h --role witness -o json"
        )
        {
            ttl,
            role,
            count,
        }.WithAction(globals, async call =>
        {
            var nodes = call.Value(count) ?? 1;
            if (nodes < 1)
            {
                throw CliException.Usage("--count must be at least 1.");
            }

            var seconds = (long)(call.Value(ttl) ?? DefaultTtl).TotalSeconds;
            var reply = await call.Write(
                (id, options) =>
                    call.Daemon.Tokens.CreateTokenAsync(
                        new CreateTokenRequest
                        {
                            RequestId = id,
                            TtlSeconds = seconds,
                            Role = call.Value(role) ?? "auto",
                            Count = nodes == 1 ? 0 : nodes,
                        },
                        options
                    )
            );
            var admitted = nodes == 1 ? "one node" : $"{nodes} nodes";
            call.Output.Print(
                ToJson(reply),
                reply.Token,
                "",
                $"id {reply.Id}, role {reply.Role}, valid for {admitted} until {call.Output.Time(reply.ExpiresMs)}.",
                "On the new node, with the token in a file:",
                "",
                reply.JoinLine
            );
        });
    }

    private static void ValidateTtl(System.CommandLine.Parsing.OptionResult result)
    {
        if (
            result.Tokens.Count == 1
            && DurationText.TryParse(result.Tokens[0].Value, out var ttl)
            && ttl < TimeSpan.FromSeconds(1)
        )
        {
            result.AddError("--ttl must be at least 1s.");
        }
    }

    private static JsonObject ToJson(CreateTokenReply reply) =>
        new()
        {
            ["token"] = reply.Token,
            ["id"] = reply.Id,
            ["expires"] = Times.Rfc3339(reply.ExpiresMs),
            ["role"] = reply.Role,
            ["join_line"] = reply.JoinLine,
            ["count"] = Math.Max(1, reply.Count),
        };
}
