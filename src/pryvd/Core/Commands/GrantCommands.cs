using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Creates and revokes credentials. Records that no longer work are kept, so that their use is refused by name.</summary>
internal static class GrantCommands
{
    private const int MaxGrants = 1_000;
    public const long MaxLifetimeSeconds = 3_650L * 24 * 3_600;
    private const int MaxProjects = 100;
    private const int HashBytes = 32;

    public static CommandReply Apply(StateTransaction transaction, CreateGrant command)
    {
        if (Validate(command) is { } error)
        {
            return Reply.Invalid(error);
        }

        var (grants, now) = (transaction.State.Grants, transaction.TimeMs);
        var issuer = grants.GetValueOrDefault(command.Issuer);
        if (!MayManage(transaction, command.Issuer, command.Namespace))
        {
            return Reply.Conflict($"the credential {command.Issuer} may not grant this access");
        }

        var needsRecord = command.Namespace is not ("" or NamespaceName.Default or [.., '*']);
        if (needsRecord && !transaction.State.Settings.Namespaces.ContainsKey(command.Namespace))
        {
            return Reply.NotFound($"there is no namespace '{command.Namespace}'; create it with 'pryvd namespace create'");
        }

        var old = grants.GetValueOrDefault(command.Name);
        if (
            old is not null
            && issuer is { IsRestricted: true }
            && (old.CreatedBy != issuer.Name || !issuer.Covers(old.Namespace))
        )
        {
            return Reply.Conflict($"the name {command.Name} is not available; choose another one");
        }

        if (old is not null && old.IsActive(now) && !command.Replace)
        {
            return Reply.Conflict($"there is a credential {command.Name} already; choose another name, or add --replace");
        }

        if (grants.Values.Any(other => other.KeyHash == command.KeyHash))
        {
            return Reply.Conflict("this credential has been used before; generate a new one");
        }

        if (issuer is { IsRestricted: true } && grants.Values.Count(other => other.IsActive(now)) >= MaxGrants / 2)
        {
            return Reply.Conflict(
                "there are too many credentials; the remaining ones are reserved for administrators of the cluster"
            );
        }

        if (old is null && grants.Count >= MaxGrants)
        {
            if (grants.Values.Where(other => !other.IsActive(now)).MinBy(other => other.CreatedMs) is not { } oldest)
            {
                return Reply.Conflict($"there are {MaxGrants} active credentials, the maximum; revoke some");
            }

            transaction.Remove(Tables.Grants, oldest);
        }

        // The administrator of a namespace must not outlast their own credential by granting another one.
        var latestMs = issuer is { IsRestricted: true } ? issuer.ExpiresMs : long.MaxValue;
        var grant = new Grant
        {
            Name = command.Name,
            Role = Grant.ParseRole(command.Role)!.Value,
            Namespace = command.Namespace,
            Projects = [.. command.Projects],
            KeyHash = command.KeyHash,
            ProofKey = command.ProofKey,
            CreatedMs = now,
            ExpiresMs = Math.Min(now + (command.LifetimeSeconds * 1_000), latestMs),
            CreatedBy = issuer?.Name ?? transaction.Actor.ToString(),
        };
        RevokeAll(transaction, other => other == old);
        Change(transaction, old, grant, "access.granted");
        return Reply.Ok();
    }

    public static CommandReply Apply(StateTransaction transaction, RevokeGrant command)
    {
        var grant = transaction.State.Grants.GetValueOrDefault(command.Name);
        if (grant is null || !MayManage(transaction, command.Issuer, grant.Namespace))
        {
            return Reply.NotFound(
                $"there is no credential '{Clip.To(command.Name, Names.MaxName)}'; 'pryvd access list' shows the existing ones"
            );
        }

        RevokeAll(transaction, other => other == grant);
        return Reply.Ok();
    }

    /// <summary>
    /// Also revokes what the administrator of a namespace has granted, so that a thief cannot keep a spare credential. For an
    /// administrator of the cluster that would gain nothing, and lock out colleagues.
    /// </summary>
    public static void RevokeAll(StateTransaction transaction, Func<Grant, bool> matches)
    {
        var pending = new Queue<Grant>(transaction.State.Grants.Values.Where(matches));
        while (pending.TryDequeue(out var grant))
        {
            if (transaction.State.Grants[grant.Name].Revoked)
            {
                continue;
            }

            Change(transaction, grant, grant with { Revoked = true }, "access.revoked");
            foreach (
                var issued in transaction.State.Grants.Values.Where(other => grant.IsRestricted && other.CreatedBy == grant.Name)
            )
            {
                pending.Enqueue(issued);
            }
        }
    }

    /// <summary>Credentials that were granted while the cluster time was ahead keep only their remaining lifetime.</summary>
    public static void SetTimeBack(StateTransaction transaction, long fromMs, long toMs)
    {
        foreach (var grant in transaction.State.Grants.Values.Where(grant => grant.CreatedMs > toMs))
        {
            transaction.Put(
                Tables.Grants,
                grant with
                {
                    CreatedMs = toMs,
                    ExpiresMs = toMs + Math.Max(0, grant.ExpiresMs - fromMs),
                }
            );
        }
    }

    private static bool MayManage(StateTransaction transaction, string issuer, string space) =>
        issuer.Length == 0
        || (
            transaction.State.Grants.GetValueOrDefault(issuer) is { Role: AccessRole.Admin } admin
            && admin.IsActive(transaction.TimeMs)
            && admin.Covers(space)
        );

    private static string? Validate(CreateGrant command)
    {
        if (!Names.IsName(command.Name))
        {
            return $"'{Clip.To(command.Name, Names.MaxName)}' is not a valid name; use letters, digits and ._-";
        }

        if (Grant.ParseRole(command.Role) is null)
        {
            return $"'{Clip.To(command.Role, Names.MaxName)}' is not a role; use view, deploy or admin";
        }

        if (command.Namespace.Length > 0 && !NamespaceName.IsPattern(command.Namespace))
        {
            return $"'{Clip.To(command.Namespace, Names.MaxName)}' is neither a namespace nor a pattern such as pr-*";
        }

        if (command.Projects.Count > 0 && ValidateProjects(command) is { } error)
        {
            return error;
        }

        if (command.LifetimeSeconds is < 1 or > MaxLifetimeSeconds)
        {
            return "the lifetime of a credential must be from one second to 3650 days";
        }

        return command.KeyHash.Length == HashBytes && command.ProofKey.Length == HashBytes
            ? null
            : $"key_hash and proof_key must have {HashBytes} bytes each";
    }

    private static string? ValidateProjects(CreateGrant command)
    {
        if (!NamespaceName.IsValid(command.Namespace))
        {
            return "the projects of a credential must be in one namespace; name it instead of a pattern";
        }

        if (command.Projects.Count > MaxProjects)
        {
            return $"a credential can have at most {MaxProjects} projects; grant it their namespace instead";
        }

        return command
            .Projects.Where(name =>
                NamespaceName.OfComponent(name) != command.Namespace || !Names.IsName(NamespaceName.Local(name))
            )
            .Select(name =>
                $"'{Clip.To(NamespaceName.Local(name), Names.MaxName)}' is not the name of a project in the namespace "
                + $"{command.Namespace}; 'pryvd component list' shows the existing ones"
            )
            .FirstOrDefault();
    }

    private static void Change(StateTransaction transaction, Grant? old, Grant grant, string kind)
    {
        transaction.Put(Tables.Grants, grant);
        var before = old is null ? "" : GrantRow.Show(old, transaction.TimeMs);
        transaction.Emit(kind, "access/" + grant.Name, before, GrantRow.Show(grant, transaction.TimeMs));
    }
}
