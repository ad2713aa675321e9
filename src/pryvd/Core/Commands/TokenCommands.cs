using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Creates and revokes join tokens.</summary>
internal static class TokenCommands
{
    private const int HashBytes = 32;

    public static CommandReply Apply(StateTransaction transaction, CreateToken command)
    {
        if (Validate(transaction, command) is { } error)
        {
            return Reply.Invalid(error);
        }

        if (transaction.State.Tokens.ContainsKey(command.Id))
        {
            return Reply.Conflict($"there is a token {command.Id} already; create the token with another id");
        }

        PruneIfFull(transaction);
        if (transaction.State.Tokens.Count >= Limits.Tokens)
        {
            return Reply.Conflict($"there are {Limits.Tokens} valid tokens, the maximum; revoke some, or wait until they expire");
        }

        EnumNames.TryParseRole(command.Role, out var role);
        var token = new Token
        {
            Id = command.Id,
            Hash = command.Hash,
            Role = role,
            ExpiresMs = command.ExpiresMs,
            CreatedBy = transaction.Actor,
            Created = transaction.Index,
            Count = Math.Max(1, command.Count),
        };
        Change(transaction, null, token, "token.created");
        return Reply.Ok();
    }

    public static CommandReply Apply(StateTransaction transaction, RevokeToken command)
    {
        if (!transaction.State.Tokens.TryGetValue(command.Id, out var token))
        {
            return Reply.NotFound(
                $"there is no token '{Clip.To(command.Id, Names.MaxName)}'; 'pryvd token list' lists the tokens"
            );
        }

        if (token.IsUsed)
        {
            return Reply.Conflict(
                $"token {token.Id} was used by node {token.UsedByName} already; to remove that node, decommission it"
            );
        }

        if (!token.Revoked)
        {
            Change(transaction, token, token with { Revoked = true }, "token.revoked");
        }

        return Reply.Ok();
    }

    public static void Change(StateTransaction transaction, Token? old, Token token, string kind)
    {
        transaction.Put(Tables.Tokens, token);
        var before = old is null ? "" : TokenRow.Show(old, transaction.TimeMs);
        transaction.Emit(kind, "token/" + token.Id, before, TokenRow.Show(token, transaction.TimeMs));
    }

    /// <summary>
    /// Adjusts token expiry times when a wrong cluster time is set back. Valid tokens keep their remaining lifetime. A token that
    /// expired only because of the wrong time becomes valid again.
    /// </summary>
    public static void SetTimeBack(StateTransaction transaction, long fromMs, long toMs)
    {
        foreach (
            var token in transaction
                .State.Tokens.Values.Where(token => token.ExpiresMs > toMs + Limits.TokenMaxLifeMs || token.ExpiresMs > fromMs)
                .ToList()
        )
        {
            transaction.Put(Tables.Tokens, token with { ExpiresMs = toMs + Math.Max(0, token.ExpiresMs - fromMs) });
        }
    }

    private static string? Validate(StateTransaction transaction, CreateToken command)
    {
        if (!Names.IsName(command.Id) || command.Hash.Length != HashBytes)
        {
            return $"a token needs an id of letters, digits and ._- and a hash of {HashBytes} bytes";
        }

        if (command.ExpiresMs <= transaction.TimeMs || command.ExpiresMs > transaction.TimeMs + Limits.TokenMaxLifeMs)
        {
            return "a token must expire in the future, within 30 days; choose another --ttl";
        }

        if (command.Count is < 0 or > Limits.Nodes)
        {
            return $"a token admits from 1 to {Limits.Nodes} nodes; choose another --count";
        }

        return NodeRecords.ValidateRole(command.Role);
    }

    /// <summary>
    /// When the token limit is reached, deletes expired tokens first, then the oldest used or revoked ones. Used tokens are kept
    /// until then, so that a node can retry its join.
    /// </summary>
    private static void PruneIfFull(StateTransaction transaction)
    {
        if (transaction.State.Tokens.Count < Limits.Tokens)
        {
            return;
        }

        var unusable = transaction
            .State.Tokens.Values.Where(token => token.StateAt(transaction.TimeMs) != "usable")
            .OrderBy(token => token.ExpiresMs > transaction.TimeMs)
            .ThenBy(token => token.Created)
            .ThenBy(token => token.Id, StringComparer.Ordinal)
            .Take(Limits.PrunedEvents)
            .ToList();
        unusable.ForEach(token => transaction.Remove(Tables.Tokens, token));
    }
}
