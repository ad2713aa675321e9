using System.Text;
using FsCheck;
using FsCheck.Fluent;
using Pryvd.Discovery;
using Pryvd.Model;

namespace Pryvd.Tests.Discovery;

/// <summary>O1: tests parsing of machine lists, both handwritten and generated.</summary>
public sealed class MachineListTests
{
    private const string Plain = "# racks 1 and 2\nn1 10.0.0.1 disk=ssd rack=r1\n\n  n2\t10.0.0.2   # spare\nn3 rack=r2=b\nn4\n";

    [Theory]
    [InlineData("utf-8", "\n")]
    [InlineData("utf-8", "\r\n")]
    [InlineData("utf-16", "\r\n")]
    public void A_list_is_read_as_editors_save_it(string encoding, string lineEnd)
    {
        var text = Encoding.GetEncoding(encoding);
        var listing = MachineList.Read([
            .. text.Preamble,
            .. text.GetBytes(Plain.Replace("\n", "  " + lineEnd, StringComparison.Ordinal)),
        ]);

        Assert.Equal("", listing.Error);
        Assert.Equal(["n1 10.0.0.1 disk=ssd,rack=r1", "n2 10.0.0.2 ", "n3  rack=r2=b", "n4  "], listing.Machines.Select(Show));
    }

    [Theory]
    [InlineData(
        """[{"name": "n1", "address": "10.0.0.1", "tags": {"disk": "ssd", "rack": 1}}, {"name": "n2", "address": null}, "n3"]"""
    )]
    [InlineData(
        """
             [ {"name": "n1", "more": [1], "address": "10.0.0.1", "tags": {"disk": "ssd", "rack": 1}}, // made by hand
               {"name": "n2"}, {"name": "n3", "tags": null}, ]
            """
    )]
    public void JSON_lists_objects_or_names(string json)
    {
        var listing = Read(json);

        Assert.Equal("", listing.Error);
        Assert.Equal(["n1 10.0.0.1 disk=ssd,rack=1", "n2  ", "n3  "], listing.Machines.Select(Show));
    }

    [Theory]
    [InlineData("N1\nDB-2 10.0.0.2")]
    [InlineData("""["N1", {"name": "DB-2", "address": "10.0.0.2"}]""")]
    public void Names_are_lowercased_as_in_a_join(string text) =>
        Assert.Equal(["n1  ", "db-2 10.0.0.2 "], Read(text).Machines.Select(Show));

    [Theory]
    [InlineData("n1 10.0.0.1 ssd\nn2", "line 1 has 'ssd'")]
    [InlineData("n1 10.0.0.1 =x\nn2", "line 1 has '=x'")]
    [InlineData("n2\nn/1", "line 2: 'n/1' is not a valid machine name")]
    [InlineData("n2\nn2 10.0.0.9", "n2 is listed twice")]
    [InlineData("""["n2", {"address": "10.0.0.1"}]""", "entry 2 is not a valid machine")]
    [InlineData("""["n2", {"name": "n1", "tags": {"a": {}}}]""", "entry 2 is not a valid machine")]
    public void An_invalid_entry_is_reported_and_the_others_are_used(string text, string error)
    {
        var listing = Read(text);

        Assert.Contains(error, listing.Error, StringComparison.Ordinal);
        Assert.Equal(["n2  "], listing.Machines.Select(Show));
    }

    [Theory]
    [InlineData("{\"name\": \"n1\"}", "is a JSON object")]
    [InlineData("[\"n1\",\n\"n2", "see line 2")]
    [InlineData("[\"\\ud800\"]", "not valid Unicode")]
    public void An_invalid_list_yields_no_machines_and_an_error(string text, string error)
    {
        var listing = Read(text);

        Assert.Empty(listing.Machines);
        Assert.Contains(error, listing.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_list_of_a_million_lines_is_truncated_and_reported()
    {
        var text = string.Join('\n', Enumerable.Range(0, 1_000_000).Select(number => $"machine-{number}"));

        var listing = Read(text);

        Assert.Equal(MachineSource.MaxMachines, listing.Machines.Count);
        Assert.Equal("machine-0", listing.Machines[0].Name);
        Assert.Contains("too long", listing.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_long_list_ends_with_a_whole_line()
    {
        var listing = Read(
            string.Join(
                '\n',
                Enumerable.Range(0, 4_000).Select(number => $"m{number} 10.0.0.1 note={new string('x', 250)}{number}")
            )
        );

        Assert.InRange(listing.Machines.Count, 3_000, 3_999);
        Assert.All(listing.Machines, machine =>
            Assert.EndsWith("x" + machine.Name[1..], machine.Tags.Items["note"], StringComparison.Ordinal)
        );
        Assert.Contains("too long", listing.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Any_bytes_give_valid_machines_or_an_error() =>
        Prop.ForAll(ArbMap.Default.ArbFor<byte[]>(), ArbMap.Default.ArbFor<bool>(), (bytes, isJson) =>
            {
                var listing = MachineList.Read(isJson ? [(byte)'[', .. bytes] : bytes);

                Assert.All(listing.Machines, machine => Assert.Null(machine.Validate()));
                Assert.Equal(listing.Machines.Count, listing.Machines.DistinctBy(machine => machine.Name).Count());
            })
            .QuickCheckThrowOnFailure();

    private static DiscoveryResult Read(string text) => MachineList.Read(Encoding.UTF8.GetBytes(text));

    private static string Show(Machine machine) =>
        $"{machine.Name} {machine.Address} {string.Join(",", machine.Tags.Items.Select(tag => $"{tag.Key}={tag.Value}"))}";
}
