// Prints what EF Core reads with a model of tests/Integration/Sql/Serving/types.sql. The test copies it to Types.cs.
using System.Collections;
using System.ComponentModel.DataAnnotations.Schema;
using System.Linq.Expressions;
using System.Net;
using System.Net.NetworkInformation;
using Microsoft.EntityFrameworkCore;
using NpgsqlTypes;

using var shop = new Shop(args[0]);
var things = shop.Set<Thing>().AsNoTracking().Where(it => it.Id < 4);
var state = State.Paid;
State[] states = [State.New, State.Done];
var (name, email, few) = ("aNN", "ann@X.org", 2);
string[] names = ["BOB", "cy"];
var day = new DateOnly(2026, 1, 20);
var days = new NpgsqlRange<DateOnly>(day, day.AddDays(30));
var instant = new DateTime(2026, 3, 1, 0, 0, 0, DateTimeKind.Utc);
var address = IPAddress.Parse("10.0.0.10");
IPAddress[] addresses = [address, IPAddress.Parse("fe80::5efe:102:304")];
var net = IPNetwork.Parse("10.0.0.0/8");
var mac = PhysicalAddress.Parse("08-00-2B-01-02-03");
Expression<Func<Thing, bool>>[] conditions =
[
    it => it.State == state, it => it.State == State.Done, it => it.State > state,
    it => states.Contains(it.State), it => it.States.Contains(state), it => it.States.Contains(it.State),
    it => it.States.Any(each => states.Contains(each)), it => it.State.ToString().StartsWith("pa"),
    it => it.Name == name, it => it.Name == "BOB", it => names.Contains(it.Name), it => it.Name.StartsWith(name),
    it => it.Name.Contains("N"), it => it.Email == email, it => it.Names.Contains("c"),
    it => it.Few >= few, it => it.Amount > 5.5m, it => it.Quantities.Contains(few),
    it => it.Days.Contains(day), it => it.Days.Overlaps(days), it => it.Days.ContainedBy(days), it => it.Days == days,
    it => it.Days.IsStrictlyLeftOf(days), it => it.Ints.IsEmpty, it => it.Ints.Contains(few),
    it => it.Days.LowerBound < day, it => it.Numbers.Contains(2m), it => it.During.Contains(instant),
    it => it.Ints.Overlaps(new NpgsqlRange<int>(4, 9)), it => it.Periods.Length > 0,
    it => it.Address.Equals(address), it => addresses.Contains(it.Address), it => it.Addresses.Contains(address),
    it => it.Net.Equals(net), it => EF.Functions.ContainedByOrEqual(it.Address, net), it => it.Mac.Equals(mac),
    it => EF.Functions.GreaterThan(it.Address, address), it => EF.Functions.Family(it.Host) == 6,
    it => it.Items.Any(item => item.Sku == "tea" && item.Count > few), it => it.Items.Count > 1,
];
foreach (var condition in conditions)
    Show(things.Where(condition).OrderBy(it => it.Id).Select(it => it.Id));
Show(things.OrderBy(it => it.Id));
Show(things.OrderBy(it => it.Address).Select(it => it.Address));
Show(things.OrderBy(it => it.Days).Select(it => it.Days.Intersect(days)));
Show(things.OrderBy(it => it.Name).ThenBy(it => it.Id).Select(it => it.Id > 1 ? it.State : state));
Show(things.GroupBy(it => it.State).OrderBy(it => it.Key).Select(it => new { it.Key, Last = it.Max(x => x.State) }));
Show(things.OrderBy(it => it.Id).Select(it => it.Items.Sum(item => item.Count)));
Show(things.SelectMany(it => it.States).OrderBy(it => it));
Show(shop.Set<ByState>().Where(it => it.State >= state).OrderBy(it => it.State));

static void Show<T>(IQueryable<T> query)
{
    try
    {
        Console.WriteLine(Text(query.ToList()));
    }
    catch (Exception failure)
    {
        Console.WriteLine($"{query.ToQueryString()} fails: {failure.Message}");
        Environment.ExitCode = 1;
    }
}

static string Text(object? value) => value switch
{
    IEnumerable items and not string => $"[{string.Join(", ", items.Cast<object>().Select(Text))}]",
    Thing or ByState => Text(value.GetType().GetProperties().Select(property => property.GetValue(value))),
    _ => $"{value}",
};

enum State { New, Paid, InTransit, Done }

sealed class Shop(string connection) : DbContext
{
    protected override void OnConfiguring(DbContextOptionsBuilder options) =>
        options.UseNpgsql(connection, npgsql => npgsql.MapEnum<State>("state"));

    protected override void OnModelCreating(ModelBuilder model)
    {
        model.Entity<ByState>().HasNoKey().ToView("by_state");
        model.Entity<Thing>().ToTable("things").OwnsMany(it => it.Items).ToJson("items");
        foreach (var entity in model.Model.GetEntityTypes().Where(it => !it.IsOwned()))
        {
            foreach (var property in entity.GetProperties())
                property.SetColumnName(property.Name.ToLowerInvariant());
        }
    }
}

sealed record Item(string Sku, int Count);

sealed record ByState(State State, long Things, decimal Total, IPAddress Address, NpgsqlRange<DateOnly>[] Days);

sealed record Thing(
    int Id, State State, State[] States, State Final, decimal Amount, int Few, int[] Quantities,
    [property: Column(TypeName = "citext")] string Name, [property: Column(TypeName = "citext")] string Email,
    [property: Column(TypeName = "citext[]")] string[] Names,
    NpgsqlRange<int> Ints, NpgsqlRange<long> Longs, NpgsqlRange<decimal> Numbers, NpgsqlRange<DateOnly> Days,
    NpgsqlRange<DateTime> During, [property: Column(TypeName = "daterange[]")] NpgsqlRange<DateOnly>[] Periods,
    NpgsqlRange<int>[] Gaps, IPAddress Host, IPAddress Address, IPAddress[] Addresses, IPNetwork Net,
    IPNetwork[] Nets, PhysicalAddress Mac, PhysicalAddress[] Macs)
{
    public List<Item> Items { get; } = [];
}
