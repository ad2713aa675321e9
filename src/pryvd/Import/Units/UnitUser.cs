using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

internal sealed class UnitUser
{
    public UnitUser(UnitSettings unit, UnitManager manager, Accounts accounts)
    {
        var configured = manager.Owner?.Name ?? unit.Text("User");
        NeedsInstance = configured?.Contains(ComposeInterpolator.Variable("")[..1], StringComparison.Ordinal) == true;
        IsDynamic = unit.IsTrue("DynamicUser") && manager.Owner is null;
        Name = configured is null or "" or Accounts.Root or "0" || NeedsInstance || IsDynamic ? null : configured;
        if (IsDynamic)
        {
            Account = new Account(configured ?? unit.Name.Component, "", "", "/", "/usr/sbin/nologin");
        }
        else if (!NeedsInstance)
        {
            Account = accounts.Find(Name ?? Accounts.Root);
        }

        Group = Account is null ? "" : accounts.GroupOf(Account);
    }

    /// <summary>The user name. Null for root and for a user that systemd allocates (DynamicUser).</summary>
    public string? Name { get; }

    /// <summary>The user's entry in /etc/passwd, or null if the account is unknown.</summary>
    public Account? Account { get; }

    /// <summary>The user's primary group.</summary>
    public string Group { get; }

    /// <summary>Whether systemd allocates a temporary user while the unit runs (DynamicUser).</summary>
    public bool IsDynamic { get; }

    /// <summary>Whether the user name depends on the instance name of a systemd template unit, as in <c>User=%i</c>.</summary>
    public bool NeedsInstance { get; }
}
