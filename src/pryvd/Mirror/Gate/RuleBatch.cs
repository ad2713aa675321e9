using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Gate;

/// <summary>
/// Chains and rules of nftables, which the kernel loads in one step or not at all. The numbers are those of
/// linux/netfilter/nf_tables.h.
/// </summary>
internal sealed class RuleBatch
{
    private const int Tables = 10;
    private const int Create = 0x400;
    private const uint VerdictRegister = 0;
    private const uint Register = 1;
    private const uint SecondRegister = 2;

    private readonly NetlinkWriter _batch = new();
    private readonly string _table;
    private (Family Family, string Name) _chain;

    public RuleBatch(string table)
    {
        const int beginBatch = 16;
        _table = table;
        _batch.Message(beginBatch, 0, family: 0, Tables);
    }

    public enum Family : byte
    {
        Both = 1,
        IPv4 = 2,
        IPv6 = 10,
    }

    public enum Meta : uint
    {
        Length = 0,
        Mark = 3,
        OutputInterface = 5,
        Version = 15,
        Protocol = 16,
    }

    public enum Header : uint
    {
        Network = 1,
        Transport = 2,
    }

    public enum Comparison : uint
    {
        Equal = 0,
        Greater = 4,
    }

    public enum Verdict : uint
    {
        Drop = 0,
        Accept = 1,
    }

    public void Load(Descriptor socket, string purpose)
    {
        const int endBatch = 17;
        _batch.Message(endBatch, 0, family: 0, Tables).Run(socket, purpose);
    }

    /// <summary>
    /// Empties or creates the chain for outgoing packets that gets the next rules. Removing a chain would drop the packets that wait.
    /// </summary>
    public void BeginChain(Family family, string name, uint priority)
    {
        const int newTable = 0;
        const int newChain = 3;
        const int deleteRules = 8;
        const uint postrouting = 4;
        _chain = (family, name);
        Command(newTable, Create, () => _batch.Text(1, _table));
        Command(newChain, Create, () =>
            _batch
                .Text(1, _table)
                .Text(3, name)
                .Text(7, "filter")
                .Nest(4, () => _batch.Numbers(1, postrouting).Numbers(2, priority))
        );
        Command(deleteRules, 0, () => _batch.Text(1, _table).Text(2, name));
    }

    public void Rule(Action writeExpressions)
    {
        const int newRule = 6;
        const int append = 0x800;
        Command(newRule, Create | append, () => _batch.Text(1, _table).Text(2, _chain.Name).Nest(4, writeExpressions));
    }

    public void Match(Meta key, byte[] value)
    {
        Read(key, Register);
        Compare(value);
    }

    public void Match(Header header, uint offset, byte[] value, Comparison comparison = Comparison.Equal)
    {
        Read(header, offset, (uint)value.Length);
        Compare(value, comparison);
    }

    public void MatchUnicast()
    {
        const uint addressType = 3;
        const uint ofDestination = 2;
        const int unicast = 1;
        Expression("fib", () => _batch.Numbers(1, Register).Numbers(2, addressType).Numbers(3, ofDestination));
        Compare(BitConverter.GetBytes(unicast));
    }

    public void Set(Meta key, byte[] value)
    {
        Expression("immediate", () => _batch.Numbers(1, Register).Nest(2, () => _batch.Bytes(1, value)));
        Expression("meta", () => _batch.Numbers(2, (uint)key).Numbers(3, Register));
    }

    /// <summary>Sends a copy of the packet to the address in its header, through the same interface and through all chains.</summary>
    public void Duplicate(uint addressOffset, uint addressBytes)
    {
        Read(Header.Network, addressOffset, addressBytes);
        Read(Meta.OutputInterface, SecondRegister);
        Expression("dup", () => _batch.Numbers(1, Register).Numbers(2, SecondRegister));
    }

    /// <param name="usesTarget">Whether to use the target of iptables in place of the statement of nftables.</param>
    public void Queue(ushort number, bool usesTarget)
    {
        if (usesTarget)
        {
            Expression("target", () => _batch.Text(1, "NFQUEUE").Numbers(2, 0).Bytes(3, BitConverter.GetBytes((ulong)number)));
        }
        else
        {
            Expression("queue", () => _batch.Bytes(1, [(byte)(number >> 8), (byte)number]));
        }
    }

    public void Decide(Verdict verdict) =>
        Expression("immediate", () =>
            _batch.Numbers(1, VerdictRegister).Nest(2, () => _batch.Nest(2, () => _batch.Numbers(1, (uint)verdict)))
        );

    private void Read(Meta key, uint register) => Expression("meta", () => _batch.Numbers(1, register).Numbers(2, (uint)key));

    private void Read(Header header, uint offset, uint length) =>
        Expression("payload", () => _batch.Numbers(1, Register).Numbers(2, (uint)header).Numbers(3, offset).Numbers(4, length));

    private void Compare(byte[] value, Comparison comparison = Comparison.Equal) =>
        Expression("cmp", () => _batch.Numbers(1, Register).Numbers(2, (uint)comparison).Nest(3, () => _batch.Bytes(1, value)));

    private void Expression(string name, Action writeData) => _batch.Nest(1, () => _batch.Text(1, name).Nest(2, writeData));

    private void Command(int kind, int flags, Action writeAttributes) =>
        _batch.Message((Tables << 8) | kind, flags, (byte)_chain.Family, resource: 0, writeAttributes);
}
