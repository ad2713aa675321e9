using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Gate;

/// <summary>
/// The nftables chain that sends a container's outgoing packets to its <see cref="PacketQueue"/>. The numbers are those of
/// linux/netfilter/nf_tables.h.
/// </summary>
internal sealed class GateRules
{
    private const string Table = "pryvd_gate";
    private const string Chain = "leave";

    private const int Tables = 10;
    private const int Create = 0x400;
    private const byte BothVersions = 1;
    private const uint Register = 1;

    /// <summary>
    /// Some kernels have only the target of iptables. It cannot be the first choice, because the kernel does not load its module
    /// for a table of both IP versions.
    /// </summary>
    private static volatile bool _lacksQueueStatement;

    private readonly NetlinkWriter _batch = new();

    private enum Meta : uint
    {
        Length = 0,
        OutputInterface = 5,
        Version = 15,
        Protocol = 16,
    }

    private enum Header : uint
    {
        Network = 1,
        Transport = 2,
    }

    /// <summary>Replaces the rules in one step. The chain stays, because removing it would drop the packets that wait.</summary>
    /// <param name="siblings">The IPv4 addresses of the project's containers that have these rules too.</param>
    /// <param name="acceptsConnections">Whether the answer to a new connection passes at once.</param>
    public static void Load(Descriptor socket, uint[] siblings, bool acceptsConnections)
    {
        try
        {
            Load(socket, siblings, acceptsConnections, usesTarget: _lacksQueueStatement);
        }
        catch (PosixException failure) when (failure.Error == Errno.NoEntry && !_lacksQueueStatement)
        {
            Load(socket, siblings, acceptsConnections, usesTarget: true);
            _lacksQueueStatement = true;
        }
    }

    private static void Load(Descriptor socket, uint[] siblings, bool acceptsConnections, bool usesTarget)
    {
        const int beginBatch = 16;
        const int endBatch = 17;
        var rules = new GateRules();
        rules._batch.Message(beginBatch, 0, family: 0, Tables);
        rules.EmptyChain();
        rules.AcceptInternal(siblings);
        rules.AcceptAcknowledgements(acceptsConnections);
        rules.Rule(usesTarget ? rules.QueueWithTarget : rules.QueueWithStatement);
        rules._batch.Message(endBatch, 0, family: 0, Tables).Run(socket, "loading the rule for NFQUEUE");
    }

    private void EmptyChain()
    {
        const int newTable = 0;
        const int newChain = 3;
        const int deleteRules = 8;
        const uint postrouting = 4;
        const uint afterTranslations = 1_000;
        Command(newTable, Create, () => _batch.Text(1, Table));
        Command(newChain, Create, () =>
            _batch
                .Text(1, Table)
                .Text(3, Chain)
                .Text(7, "filter")
                .Nest(4, () => _batch.Numbers(1, postrouting).Numbers(2, afterTranslations))
        );
        Command(deleteRules, 0, () => _batch.Text(1, Table).Text(2, Chain));
    }

    private void AcceptInternal(uint[] siblings)
    {
        const int loopback = 1;
        const byte ipv4 = 2;
        const uint destinationOffset = 16;
        Accept(() => Match(Meta.OutputInterface, BitConverter.GetBytes(loopback)));
        foreach (var address in siblings)
        {
            Accept(() =>
            {
                Match(Meta.Version, [ipv4]);
                Match(Header.Network, destinationOffset, BitConverter.GetBytes(address));
            });
        }
    }

    /// <summary>The kernel sends these segments by itself. Only an empty segment is as short as both of its headers.</summary>
    private void AcceptAcknowledgements(bool acceptsConnections)
    {
        const byte tcp = 6;
        const uint wordsOffset = 12;
        const byte acknowledges = 0x10;
        const byte synchronizes = 0x02;
        const int ipv4HeaderBytes = 20;

        // Without options, with timestamps, and with timestamps and one to three selective acknowledgements.
        foreach (var words in (int[])[5, 8, 11, 13, 15])
        {
            Accept(() =>
            {
                Match(Meta.Length, BitConverter.GetBytes(ipv4HeaderBytes + (words * sizeof(int))));
                Match(Meta.Protocol, [tcp]);
                Match(Header.Transport, wordsOffset, [(byte)(words << 4), acknowledges]);
            });
        }

        if (acceptsConnections)
        {
            Accept(() =>
            {
                Match(Meta.Protocol, [tcp]);
                Match(Header.Transport, wordsOffset + 1, [synchronizes | acknowledges]);
            });
        }
    }

    private void QueueWithStatement() =>
        Expression("queue", () => _batch.Bytes(1, [PacketQueue.Number >> 8, PacketQueue.Number & 0xff]));

    private void QueueWithTarget() =>
        Expression("target", () =>
            _batch.Text(1, "NFQUEUE").Numbers(2, 0).Bytes(3, BitConverter.GetBytes((ulong)PacketQueue.Number))
        );

    private void Accept(Action writeMatches) =>
        Rule(() =>
        {
            const uint verdictRegister = 0;
            const uint accept = 1;
            writeMatches();
            Expression("immediate", () =>
                _batch.Numbers(1, verdictRegister).Nest(2, () => _batch.Nest(2, () => _batch.Numbers(1, accept)))
            );
        });

    private void Match(Meta key, byte[] value)
    {
        Expression("meta", () => _batch.Numbers(1, Register).Numbers(2, (uint)key));
        Compare(value);
    }

    private void Match(Header header, uint offset, byte[] value)
    {
        Expression("payload", () =>
            _batch.Numbers(1, Register).Numbers(2, (uint)header).Numbers(3, offset).Numbers(4, (uint)value.Length)
        );
        Compare(value);
    }

    private void Compare(byte[] value)
    {
        const uint equal = 0;
        Expression("cmp", () => _batch.Numbers(1, Register).Numbers(2, equal).Nest(3, () => _batch.Bytes(1, value)));
    }

    private void Expression(string name, Action writeData) => _batch.Nest(1, () => _batch.Text(1, name).Nest(2, writeData));

    private void Rule(Action writeExpressions)
    {
        const int newRule = 6;
        const int append = 0x800;
        Command(newRule, Create | append, () => _batch.Text(1, Table).Text(2, Chain).Nest(4, writeExpressions));
    }

    private void Command(int kind, int flags, Action writeAttributes) =>
        _batch.Message((Tables << 8) | kind, flags, BothVersions, resource: 0, writeAttributes);
}
